namespace OvirtSpm.DataPath;

/// <summary>Port: serves exports to QEMU on Unix sockets.</summary>
interface IVolumeServer
{
    /// <summary>Listens on a new socket, mode 0600; a stale one of an earlier life is replaced.</summary>
    IServedVolume Serve(string socketPath, INbdExport export);

    /// <summary>A program that had this socket open in an earlier life still runs.</summary>
    bool IsAwaited(string socketPath) => false;
}

interface IServedVolume : IAsyncDisposable
{
    string SocketPath { get; }

    /// <summary>Does this path lead to it?</summary>
    bool IsAt(string path) => path == SocketPath;

    /// <summary>Programs that have it open, for people; none where the kernel knows them and refuses by itself.</summary>
    /// <param name="patience">How long to wait for those that are just about to end.</param>
    Task<IReadOnlyList<string>> UsersAsync(TimeSpan patience) => Task.FromResult<IReadOnlyList<string>>([]);
}
