namespace OvirtSpm.Workflows.Backups;

/// <summary>Writes one export of a running guest to a file; see <see cref="BackupCopy.WriteAsync"/>.</summary>
delegate Task<WrittenBackup> CopyExport(
    RunningExport source, Func<Task<LayeredDisk?>> openBase, BackupWriter writer, string path, IProgress<double> progress,
    CancellationToken stop);

/// <summary>What <c>spm backup create</c> is asked to write.</summary>
/// <param name="Work">The disks or the guest. If it names neither, all guests of the host are chosen.</param>
sealed record BackupRequest(string Directory, GuestWork.Backup Work)
{
    public const int DefaultChainLength = 7;

    /// <summary>Plans increments, locks the disks' backups, and continues after a failure.</summary>
    public bool IsAutomatic { get; init; }

    /// <summary>The number of backups to keep per disk; null disables pruning.</summary>
    public int? Keep { get; init; }

    public int FullEvery { get; init; } = DefaultChainLength;

    /// <summary>Name patterns of the disks and guests to skip.</summary>
    public IReadOnlyList<string> Excluded { get; init; } = [];

    /// <summary>The host of the guest; null to look for it.</summary>
    public string? On { get; init; }

    public bool IsNewDirectory { get; init; }

    /// <summary>A missing directory is not created, because it may be on a share that is not mounted.</summary>
    public bool NeedsDirectory { get; init; }

    /// <summary>Whether the backups that an increment is based on are compared with their checksums.</summary>
    public bool VerifiesChains { get; init; } = true;

    public BackupWriter Writer { get; init; } = new();

    public CopyExport CopyExport { get; init; } = BackupCopy.WriteAsync;

    public bool NamesDisks => Work.Disks is [_, ..];
}
