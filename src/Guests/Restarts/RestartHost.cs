namespace OvirtSpm.Guests.Restarts;

/// <summary>What restarts need to know about this machine.</summary>
/// <param name="Receives">The setting <c>restartGuests</c>.</param>
/// <param name="MemoryBytes">Reads the size of the machine's RAM.</param>
/// <param name="AnswersAsync">Whether the machine with a node's URL is on the network.</param>
sealed record RestartHost(bool Receives, Func<long> MemoryBytes, Func<string, Task<bool>> AnswersAsync);
