namespace OvirtSpm.DataPath;

/// <summary>Port: serves exports to QEMU on Unix sockets.</summary>
interface IVolumeServer
{
    /// <summary>Listens on a new socket with mode 0600, replacing a stale socket of a previous node process.</summary>
    IServedVolume Serve(string socketPath, INbdExport export);

    /// <summary>Describes the running programs that were connected to this socket when it was last closed, and may reconnect.</summary>
    IReadOnlyList<string> FormerUsers(string socketPath) => [];

    /// <summary>Whether a read-only volume was activated for its own sake, and not only as a parent. This outlasts a restart.</summary>
    bool IsExplicit(string socketPath) => false;

    void SetExplicit(string socketPath, bool isExplicit)
    {
    }
}

interface IServedVolume : IAsyncDisposable
{
    string SocketPath { get; }

    /// <summary>Whether writes that waited for space were given up within the last few seconds.</summary>
    bool HasJustDroppedWrites => false;

    /// <summary>The processes that have the volume open, but have not reconnected since the node's restart.</summary>
    IReadOnlyList<int> AbsentUsers => [];

    /// <summary>Whether the path refers to this volume's socket or device.</summary>
    bool IsAt(string path) => path == SocketPath;

    /// <summary>Describes the programs that have the volume open, for error messages; empty if there are none.</summary>
    /// <param name="timeout">How long to wait for clients that are about to disconnect.</param>
    Task<IReadOnlyList<string>> UsersAsync(TimeSpan timeout) => Task.FromResult<IReadOnlyList<string>>([]);

    /// <summary>R10: records that the present users must never write to the volume, even if they connect to a later socket.</summary>
    /// <param name="writersOnly">Spares those that have connected while the volume accepted no writes, and have never written.</param>
    void DenyWriting(bool writersOnly)
    {
    }

    /// <summary>R10: denies writing to the users of this backing volume that do not have the disk's top volume too.</summary>
    void ReserveForUsersOf(IServedVolume top)
    {
    }

    /// <summary>Forgets a process that has closed the volume without having reconnected since the node's restart.</summary>
    void ForgetAbsent(int process)
    {
    }

    /// <summary>Does the same for the users of a volume that a pull has made independent of this one.</summary>
    void ForgetAbsentUsersOf(IServedVolume formerChild)
    {
    }

    /// <summary>Forgets the users of a disk that was closed, which had this volume only as its backing volume.</summary>
    /// <param name="isClosing">If this volume stays active, so do its connected users: another of their disks may need it.</param>
    void ForgetUsersOf(IServedVolume top, bool isClosing)
    {
    }

    /// <summary>Forgets, after disposal, the users that were not denied writing. They have no unwritten data or cached tables.</summary>
    void ForgetUsers()
    {
    }
}
