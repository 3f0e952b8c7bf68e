namespace OvirtSpm.Guests.Live;

/// <summary>The agent inside a guest. Its calls may never return, so only <see cref="Quiescence"/> and its helper wait for them.</summary>
interface IGuestAgent
{
    /// <summary>The reason of a refusal if the guest has no agent, or if that is not running.</summary>
    const string Absent = "NO_AGENT";

    /// <summary>Does not ask the agent itself.</summary>
    Task<bool> IsPresentAsync();

    /// <exception cref="Refusal">Nothing was frozen.</exception>
    /// <exception cref="IOException">The outcome is unknown: the guest may be frozen, now or later.</exception>
    Task FreezeAsync();

    /// <exception cref="Refusal">The agent is absent, or has reported an error.</exception>
    /// <exception cref="IOException">The agent has not answered.</exception>
    Task ThawAsync();
}
