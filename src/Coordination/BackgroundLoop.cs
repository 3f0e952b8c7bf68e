namespace OvirtSpm.Coordination;

/// <summary>A service of a node that runs until it is cancelled.</summary>
sealed record BackgroundLoop(string Name, Func<CancellationToken, Task> RunAsync);
