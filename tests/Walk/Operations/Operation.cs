namespace OvirtSpm.Walk.Operations;

/// <summary>Something that an operator does, with its effect on the model; or a failure.</summary>
/// <param name="Accepts">The disks that it applies to; null if it takes none.</param>
sealed record Operation(string Name, Func<Disk, bool>? Accepts, Action<Operator, Disk> Run)
{
    const int MaxDisks = 5;

    public static readonly Operation[] All =
    [
        .. DiskOperations.All, .. ChainOperations.All, .. GuestOperations.All, .. BackupOperations.All, .. MoveOperations.All,
        .. WholeDiskOperations.All, .. IdentityOperations.All,
        .. SpaceOperations.All, .. HostOperations.All, .. DefinitionOperations.All, .. RivalOperators.All,
        .. Resident.All, .. Failures.All,
    ];

    public Operation(string name, Action<Operator> run) : this(name, null, (user, _) => run(user)) => Weight = 2;

    public int Weight { get; init; } = 6;

    public Scope Scope { get; init; }

    /// <summary>Operations with a common lock never share a step.</summary>
    public string[] Locks { get; init; } = [];

    public Func<Pool, bool> When { get; init; } = _ => true;

    /// <summary>The operation that creates its precondition, and is enabled with it.</summary>
    public string? After { get; init; }

    public bool AddsDisk { get; init; }

    /// <summary>It would move or stop the <see cref="Resident"/>, which is therefore removed for the step.</summary>
    public bool EvictsResident { get; init; }

    public bool IsFailure { get; init; }

    /// <summary>What the layout must have.</summary>
    public Platform Needs { get; init; }

    /// <summary>A word in a command's help that earlier releases lack.</summary>
    public (string Command, string Word)? Requires { get; init; }

    public bool IsSupportedBy(string program) =>
        Requires is not var (command, word) || Tool.Run([program, .. command.Split(' '), "--help"]).Contains(word);

    public IEnumerable<string> Targets(Pool pool) => !When(pool) || AddsDisk && pool.Disks.Count >= MaxDisks ? []
        : Accepts is null ? [Step.NoDisk] : pool.Disks.Where(Accepts).Select(disk => disk.Id);
}
