namespace OvirtSpm.Walk;

/// <summary>The fixed steps of <c>--site</c>: the routine work of ten hosts on slow storage, while their guests write.</summary>
/// <remarks>No failure is injected, so no command is repeated, and an I/O error reaches the guest instead of pausing it.</remarks>
static class Site
{
    public static readonly Layout Layout = new(SpareKind: "block", Takeover: "quick", Messages: "akka", Discards: false, LongOutages: false,
        Subclusters: false, FailsSpm: false, IoThreads: false, ReducesSnapshots: true, Platform.Plain)
    {
        Hosts = 10, HasSpare = false, IoTimeoutSeconds = 3, LatencyMilliseconds = 5,
    };

    const int FirstDiskBytes = 96 * MiB, StormDiskBytes = 24 * MiB, StormGuestsPerHost = 2;

    /// <summary>At this pace, a disk keeps growing for minutes.</summary>
    static readonly TimeSpan GuestPause = TimeSpan.FromSeconds(1);

    public static IEnumerable<Step> Steps(Pool pool, int seed)
    {
        yield return StepOf("remove-filler", SpaceOperations.RemoveFillers);
        yield return StepOf("first-guests", user => StartGuests(user, CreateDisks(user, "first", perHost: 1, FirstDiskBytes)));
        var beforeBytes = AllocatedBytes();
        foreach (var host in pool.Hosts)
        {
            yield return StepOf($"restart-{host}", _ => Restart(pool, host));
        }
        Fault.Unless(AllocatedBytes() > beforeBytes, "no guest needed an extend during the rolling restart, which therefore proves little");
        yield return StepOf("boot-storm", user => StartGuests(user, CreateDisks(user, "storm", StormGuestsPerHost, StormDiskBytes)));
        yield return StepOf("backups", BackUp);

        long AllocatedBytes() => pool.Disks.Sum(disk => disk.Top!.AllocatedBytes);

        Step StepOf(string name, Action<Operator> run)
        {
            Console.WriteLine($"{pool.Disks.Count} disks have {AllocatedBytes() / MiB} MiB");
            return new Step([new Step.Part(new Operation(name, run), Step.NoDisk, seed)]);
        }
    }

    static List<(Host Host, Disk Disk)> CreateDisks(Operator user, string prefix, int perHost, int bytes)
    {
        var placed = (
            from host in user.Pool.Hosts
            from number in Enumerable.Range(1, perHost)
            select (Host: host, Disk: new Disk($"{prefix}{number}{host}", Pool.Main, Content.Zeros(bytes)))).ToList();
        Together(placed, one =>
        {
            // A disk of less than 128 MiB starts with all of its space, but a resize allocates none.
            user.Spm($"volume create --size {MiB} --alias {one.Disk}", one.Host);
            user.Spm($"volume resize {one.Disk} {bytes}", one.Host);
            user.Pool.Add(one.Disk);
        });
        return placed;
    }

    static void StartGuests(Operator user, List<(Host Host, Disk Disk)> placed)
    {
        Together(placed, one =>
        {
            var (host, disk) = one;
            var options = user.Spm($"volume activate {disk}", host) + ",werror=report,rerror=report";
            var vm = Vm.Start(host, [options], hasIoThreads: false, isIncoming: false);
            var random = new Random(unchecked(user.Seed + vm.Number));
            disk.Guest = new Guest(disk, vm, new VirtioSlot(0), random, discards: false) { Pause = GuestPause };
            Background.Start(disk.Guest.Run);
            user.Spm($"guest watch --qmp {vm.Qmp} --domain {disk.Domain}", host);
        });
        AwaitMesh(user.Pool);
    }

    /// <summary>The host's guests keep running, as in an upgrade of the package.</summary>
    static void Restart(Pool pool, Host host)
    {
        host.Nodes[Pool.Main].WhileDown(Libc.Sigterm, () => { });
        Retry.Run($"{host} joins again", () => StateCheck.Nodes(pool));
    }

    /// <summary>All hosts run the command of the package's timer at once.</summary>
    static void BackUp(Operator user)
    {
        Together(user.Pool.Hosts, host =>
        {
            var name = $"night-{host}";
            var line = $"backup create --all --auto --to backup --checkpoint {name} --keep {BackupCheck.Kept} --domain {Pool.Main}";
            Action command = () => user.Spm(line, host);
            foreach (var disk in user.Pool.Disks.Where(disk => disk.Guest!.Vm.Host == host))
            {
                var inner = command;
                command = () => disk.Backups.Add(disk.Record(name, inner));
            }
            command();
        });
        AwaitMesh(user.Pool);
    }

    static void AwaitMesh(Pool pool) => Retry.Run("all hosts reach each other", () =>
    {
        foreach (var host in pool.Hosts)
        {
            var others = host.Nodes[Pool.Main].Get("hosts").Items().Where(other => other.Text("name") != host.Name);
            var reached = others.Count(other => other.Text("reached") == "true");
            Retry.Unless(reached == pool.Hosts.Count - 1, $"{host} reaches {reached}");
        }
    });

    static void Together<T>(IEnumerable<T> items, Action<T> action)
    {
        Task.WaitAll([.. items.Select(item => Background.Start(() => action(item)))]);
        Background.ThrowIfFailed();
    }
}
