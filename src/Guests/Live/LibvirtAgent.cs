using OvirtSpm.Guests.Libvirt;

namespace OvirtSpm.Guests.Live;

/// <summary>The agent of a libvirt guest. libvirt owns its channel, and waits for its answers without a limit.</summary>
sealed class LibvirtAgent(Guid domain, ILibvirtDomains libvirt) : IGuestAgent
{
    const int LongestAnswer = 200;

    public async Task<bool> IsPresentAsync() => (await libvirt.CurrentAsync($"{domain}")).HasConnectedAgent;

    public async Task FreezeAsync()
    {
        RequireAgent(await libvirt.CurrentAsync($"{domain}"));
        await CallAsync(() => libvirt.FreezeAsync(domain));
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
        await CallAsync(() => libvirt.ThawAsync(domain));
    }

    static void RequireAgent(DomainXml running)
    {
        if (!running.HasConnectedAgent)
        {
            throw Refusal.Conflict("libvirt has no guest agent connected").Because(IGuestAgent.Absent);
        }
    }

    /// <summary>Only the agent's own error, or a guest that is not running, proves that the command had no effect.</summary>
    static async Task CallAsync(Func<Task> call)
    {
        try
        {
            await call();
        }
        catch (Refusal failed)
        {
            var cause = LibvirtErrors.CauseOf(failed);
            if (failed.Message.Split("unable to execute QEMU agent command ", 2) is [_, var answer])
            {
                throw Refusal.Conflict($"the guest agent refused {PlainText.Line(string.Concat(answer.Take(LongestAnswer)))}");
            }
            if (cause.EndsWith("domain is not running", StringComparison.Ordinal))
            {
                throw Refusal.Conflict("the guest is not running");
            }
            throw new IOException(cause, failed);
        }
    }
}
