using OvirtSpm.Tools.Bench;

namespace OvirtSpm.Walk.Operations;

/// <summary>The space, LUNs and metadata of the main domain.</summary>
/// <remarks>A filler leaves 1.5 GiB of its first LUN. Ballast takes nearly all the rest, until a command or a guest needs it.</remarks>
static class SpaceOperations
{
    const int ReserveBytes = 16 * MiB;

    public static Operation[] All =>
    [
        new("fill", Fill) { Locks = ["space"], Weight = 6 },
        new("trim", user => user.Finish("domain trim --domain main")),
        new("set-discard", user => user.Finish($"domain set --domain main --discard {user.Random.Pick(["on", "off"])}")),
        new("gc", user => user.Finish($"domain gc --yes --domain {user.AnyDomain}")),
        new("guard", Guard) { Weight = 1 },
        new("add-lun", AddLun) { When = pool => !pool.HasExtraLun, Locks = ["space"], After = "remove-lun" },
        new("grow-lun", GrowLun) { When = pool => pool.HasExtraLun, Locks = ["space"], After = "add-lun" },
        new("remove-lun", RemoveLun) { When = pool => pool.HasExtraLun, Locks = ["space", "chains"], After = "add-lun" },
        new("repair-label", RepairLabel) { Scope = Scope.Everything, Requires = ("domain", "repair") },
        new("repair-metadata", RepairMetadata) { Scope = Scope.Everything, Requires = ("domain", "repair") },
        new("restore-metadata", RestoreMetadata) { Scope = Scope.Everything, Weight = 9, EvictsResident = true },
    ];

    public static bool IsBallast(Volume volume) => volume.Alias == "filler-ballast";

    public static void Prepare(Operator user)
    {
        user.Finish($"domain set --domain main --reserve {ReserveBytes / MiB}M");
        if (user.Pool.Layout.Subclusters && user.Pool.HasOption("domain set", "--subclusters"))
        {
            foreach (var domain in user.Pool.Domains)
            {
                user.Finish($"domain set --domain {domain} --subclusters on");
            }
        }
        AddFiller(user);
    }

    public static void AddFiller(Operator user)
    {
        if (!user.Pool.HasExtraLun && user.Find(Pool.Main, "filler") is null)
        {
            Allocate(user, "filler", 1536 * MiB);
        }
    }

    public static void RemoveFillers(Operator user) => user.Delete(Pool.Main, volume => volume.IsFiller);

    static void Fill(Operator user) => Allocate(user, "filler-ballast", ReserveBytes + user.Random.Next(29) * MiB);

    /// <summary>A single attempt, because it competes with the step's other operations for the space.</summary>
    static void Allocate(Operator user, string alias, long leftBytes) => Retry.Try(() =>
    {
        if (user.Pool.Get(Pool.Main, "domain").Number("freeBytes") - leftBytes is > 0 and var sizeBytes)
        {
            user.Spm($"volume create {alias} --domain main --format raw --no-zero --size {sizeBytes}");
        }
    });

    static void Guard(Operator user)
    {
        user.Pool.IsGuarded = !user.Pool.IsGuarded;
        user.Finish($"{(user.Pool.IsGuarded ? "domain guard on" : "domain guard off")} --domain main");
    }

    static void AddLun(Operator user)
    {
        // With the first LUN full, new extents come from the second.
        Fill(user);
        user.Finish($"domain add-device {user.Pool.Location(Pool.ExtraLun)} --domain main");
        user.Pool.HasExtraLun = true;
    }

    static void GrowLun(Operator user)
    {
        Tool.Run("truncate", "-s", "+512M", $"luns/{Pool.ExtraLun}");
        user.Pool.Hosts.ForEach(host => host.Devices?.Rescan());
        user.Finish("domain resize-device --domain main");
    }

    static void RemoveLun(Operator user)
    {
        var lun = user.Pool.Location(Pool.ExtraLun);
        user.Delete(Pool.Main, IsBallast);
        user.Finish($"domain drain-device {lun} --domain main");
        user.Finish($"domain remove-device {lun} --domain main");
        user.Pool.HasExtraLun = false;
        user.Pool.Disks.ForEach(disk => disk.Extended = null);
    }

    static void RepairLabel(Operator user) => Repair(user, erasedBytes: 2048);

    static void RepairMetadata(Operator user) => Offline(user, () => Repair(user, erasedBytes: user.Random.Pick([8192, MiB])));

    static void Repair(Operator user, int erasedBytes)
    {
        Transcript.Add($"# the first {erasedBytes} bytes of the LUN are erased");
        using var lun = FuseLuns.OpenShared($"luns/{Pool.Main}");
        RandomAccess.Write(lun, new byte[erasedBytes], 0);
        var host = user.AnyHost;
        var archive = host.Outside(host.StateOf(Pool.Main));
        user.Finish($"domain repair --domain {user.Pool.Location(Pool.Main)} --archive {archive} --save tmp --wait --yes");
    }

    static void RestoreMetadata(Operator user)
    {
        var (lun, dump) = (user.Pool.Location(Pool.Main), $"tmp/dump{user.Seed}");
        void Dump() => user.Finish($"metadata dump --lun {lun} {(user.Pool.HasExtraLun ? "--lun dev/extra" : "")} --output {dump}");
        Dump();
        // A dump is older than its restore, so disks grow in between.
        user.Pool.Disks.FindAll(disk => disk is { IsThin: true, Domain: Pool.Main } && user.Random.OneIn(2))
            .ForEach(disk => DiskOperations.Extend(user, disk));
        user.Pool.Disks.ForEach(disk => GuestOperations.Stop(user, disk));
        // The restore may take back extents that hold no data. Otherwise it is refused, and is repeated with a new dump.
        user.Pool.Disks.ForEach(disk => disk.Extended = null);
        Offline(user, () => user.Finish($"metadata restore --lun {lun} --file {dump} --wait --yes", () =>
        {
            File.Delete(dump);
            Dump();
            return false;
        }));
    }

    static void Offline(Operator user, Action action) =>
        user.Pool.Hosts.Aggregate(action, (inner, host) => () => host.Nodes[Pool.Main].WhileDown(Libc.Sigterm, inner))();
}
