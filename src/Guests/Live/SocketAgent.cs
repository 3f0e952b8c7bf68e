namespace OvirtSpm.Guests.Live;

/// <summary>The agent of a guest that was started by hand, on its own socket.</summary>
/// <param name="agent">Null if the node was not given that socket.</param>
sealed class SocketAgent(GuestAgent? agent) : IGuestAgent
{
    public Task<bool> IsPresentAsync() => Task.FromResult(agent is not null);

    public async Task FreezeAsync()
    {
        try
        {
            // Ping first: an agent that starts later would find the freeze command queued in its channel.
            await RunAsync("guest-ping");
        }
        catch (IOException silent)
        {
            throw Refusal.Conflict(silent.Message);
        }
        await RunAsync("guest-fsfreeze-freeze", Quiescence.FreezeLimit);
    }

    public Task ThawAsync() => RunAsync("guest-fsfreeze-thaw");

    async Task RunAsync(string command, TimeSpan? timeout = null)
    {
        if (agent is null)
        {
            throw Refusal.Conflict("no guest agent is configured; specify its socket with 'spm guest watch --agent'")
                .Because(IGuestAgent.Absent);
        }
        try
        {
            await agent.RunAsync(command, timeout);
        }
        catch (QmpCommandException refused)
        {
            throw Refusal.Conflict($"the guest agent refused: {refused.Description}");
        }
    }
}
