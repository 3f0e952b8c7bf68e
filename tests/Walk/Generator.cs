namespace OvirtSpm.Walk;

/// <summary>Swarm testing: a seed enables only some operations and failures, so that each pair of them meets often.</summary>
sealed class Generator
{
    const string Discards = "discards", LongOutages = "long-outages", IoThreads = "io-threads", Reductions = "reductions";

    static readonly string[] essential = ["create", "start-guest", "stop-guest", Reductions];
    static readonly string[] spmFailures = ["kill-node", "freeze-node", "fail-storage", "hang-storage", "power-off"];
    static readonly int[] latencies = [0, 0, 0, 0, 0, 2, 5, 10];

    readonly Random random;
    readonly List<Operation> enabled;

    public Generator(int seed, Selection selection, string program)
    {
        // Consecutive seeds would otherwise give correlated subsets.
        var hash = System.Security.Cryptography.SHA256.HashData(BitConverter.GetBytes(seed));
        random = new Random(BitConverter.ToInt32(hash));
        // The latency comes from another byte, so that it has no influence on the seed's operations.
        var latency = latencies[hash[sizeof(int)] % latencies.Length];
        var (kind, takeover, messages) = (random.Pick(["block", "file"]), random.Pick(["proven", "quick"]), random.Pick(["akka", "http"]));
        // The failures of a layout are not drawn, so that a seed selects the same subset in each layout.
        var special = Operation.All.Where(operation => operation.Needs != Platform.Plain).Select(operation => operation.Name).ToList();
        var drawn = Names.Except(special).Where(name => random.Next(100) < (name is LongOutages or "fill" or "delete" ? 70 : 35));
        string[] subset = [.. drawn, .. special];
        var names = (selection.Only is [] ? subset : selection.Only).ToHashSet();
        if (selection.FailsSpm)
        {
            names.UnionWith(spmFailures);
        }
        names.UnionWith([.. essential, .. Operation.All.Where(one => names.Contains(one.Name)).Select(one => one.After).OfType<string>()]);
        names.ExceptWith(selection.Without);
        names.ExceptWith(Operation.All.Where(one => !selection.Platform.HasFlag(one.Needs)).Select(one => one.Name));
        if (selection.Platform.HasFlag(Platform.Nfs))
        {
            kind = "file";
        }
        if (selection.Takeover is not null)
        {
            names.Remove("set-takeover");
        }
        enabled = [.. Operation.All.Where(operation => names.Contains(operation.Name) && operation.IsSupportedBy(program))];
        Layout = new Layout(selection.SpareKind ?? kind, selection.Takeover ?? takeover, selection.Messages ?? messages,
            names.Contains(Discards), names.Contains(LongOutages), int.IsOddInteger(seed), selection.FailsSpm,
            names.Contains(IoThreads), names.Contains(Reductions), selection.Platform)
        {
            LatencyMilliseconds = selection.LatencyMilliseconds ?? latency,
        };
    }

    public static IEnumerable<string> Names =>
        [Discards, LongOutages, IoThreads, Reductions, .. Operation.All.Select(operation => operation.Name)];

    public Layout Layout { get; }

    /// <summary>Each step is chosen from the state of the model after the previous one.</summary>
    public IEnumerable<Step> Steps(Pool pool)
    {
        while (true)
        {
            List<Step.Part> parts = [];
            Add(parts, pool, enabled.Where(operation => operation.Name is "start-guest" or "start-two-disks" && pool.Guests is []));
            for (var count = random.Next(2, 5) - parts.Count; count > 0; count--)
            {
                Add(parts, pool, enabled.Where(operation => pool.Disks.Count < 2 ? operation.Name == "create" : !operation.IsFailure));
            }
            if (parts is [])
            {
                yield break;
            }
            if (random.OneIn(2) || Layout.FailsSpm)
            {
                Add(parts, pool, enabled.Where(operation => operation.IsFailure));
            }
            yield return new Step(parts);
        }
    }

    public override string ToString() => $"{Layout}\nenabled: {string.Join(' ', enabled.Select(operation => operation.Name))}";

    void Add(List<Step.Part> parts, Pool pool, IEnumerable<Operation> operations)
    {
        var seed = random.Next(1_000_000);
        var choices = operations.SelectMany(operation => Enumerable.Repeat(
            operation.Targets(pool).Select(disk => new Step.Part(operation, disk, seed))
                .Where(part => parts.All(other => !Excludes(part, other) && !Excludes(other, part)))
                .Where(part => !parts.Exists(other => ShareGuest(pool, part, other))).ToList(),
            operation.Weight)).Where(targets => targets is not []).ToList();
        if (choices is not [])
        {
            parts.Add(random.Pick(random.Pick(choices)));
        }
    }

    /// <summary>A guest has one task at a time, and stopping or migrating it affects all of its disks.</summary>
    static bool ShareGuest(Pool pool, Step.Part one, Step.Part other) =>
        pool.Disks.Find(disk => disk.Id == one.Disk) is { } disk && disk.Siblings.Exists(sibling => sibling.Id == other.Disk);

    /// <summary>Whether the result would depend on the order of the two, so that the model could not predict it.</summary>
    static bool Excludes(Step.Part one, Step.Part other) =>
        one.Operation.Scope == Scope.Everything
        || one.Operation.Scope == Scope.AllDisks && (other.Disk != Step.NoDisk || other.Operation.AddsDisk)
        || one.Operation.EvictsResident && Resident.All.Contains(other.Operation)
        || one.Operation.Locks.Intersect(other.Operation.Locks).Any()
        || one.Disk == other.Disk && (one.Operation == other.Operation && !one.Operation.AddsDisk
            || one.Disk != Step.NoDisk && one.Operation.Scope != Scope.SharedDisk);
}
