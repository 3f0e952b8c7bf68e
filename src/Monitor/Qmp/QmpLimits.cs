namespace OvirtSpm.Monitor.Qmp;

/// <summary>Limits on memory and waiting time, so that a broken or hostile monitor cannot bring down the node.</summary>
public sealed record QmpLimits
{
    public static readonly QmpLimits Default = new();

    /// <summary>
    /// The maximum message size. Replies grow quadratically with chain length: each image's name can list all images below it.
    /// </summary>
    public int MessageBytes { get; init; } = 128 * 1024 * 1024;

    /// <summary>
    /// The limit on unprocessed events. Exceeding it ends the session: dropping an event could miss a threshold, whereas a new session
    /// rereads the state of every disk.
    /// </summary>
    public int WaitingEvents { get; init; } = 4096;

    /// <summary>The limit on commands that await a reply.</summary>
    public int OpenCommands { get; init; } = 1024;

    /// <summary>How long to wait for QEMU's greeting after connecting.</summary>
    public TimeSpan GreetingTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long to wait for a reply. It is generous because slow storage can block QEMU's main loop.</summary>
    public TimeSpan CommandTimeout { get; init; } = TimeSpan.FromSeconds(30);
}
