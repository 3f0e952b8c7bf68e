namespace OvirtSpm.Guests.Live;

/// <summary>The agent of a libvirt guest. libvirt owns its channel, and waits for its answers without a limit.</summary>
sealed class LibvirtAgent(Guid domain, ILibvirtDomains libvirt) : IGuestAgent
{
    const int LongestAnswer = 200;

    public async Task<bool> IsPresentAsync() => (await libvirt.CurrentAsync($"{domain}")).HasConnectedAgent;

    public async Task FreezeAsync()
    {
        RequireAgent(await libvirt.CurrentAsync($"{domain}"));
        await CallAsync("guest-fsfreeze-freeze", () => libvirt.FreezeAsync(domain));
    }

    public async Task ThawAsync()
    {
        DomainXml running;
        try
        {
            running = await libvirt.CurrentAsync($"{domain}");
        }
        catch (Refusal down)
        {
            throw new IOException(down.Message, down);
        }
        RequireAgent(running);
        await CallAsync("guest-fsfreeze-thaw", () => libvirt.ThawAsync(domain));
    }

    static void RequireAgent(DomainXml running)
    {
        if (!running.HasConnectedAgent)
        {
            throw Refusal.Conflict("libvirt has no guest agent connected").Because(IGuestAgent.Absent);
        }
    }

    /// <summary>Only the agent's own error proves that the command had no effect.</summary>
    static async Task CallAsync(string command, Func<Task> call)
    {
        try
        {
            await call();
        }
        catch (Refusal failed)
        {
            if (LibvirtErrors.AnswerTo(command, failed) is { } answer)
            {
                throw Refusal.Conflict($"the guest agent refused '{command}': {PlainText.Line(string.Concat(answer.Take(LongestAnswer)))}");
            }
            throw new IOException(LibvirtErrors.CauseOf(failed), failed);
        }
    }
}
