using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.Store;

namespace OvirtSpm.Simulation.Pool;

/// <summary>R57: a volume is deleted after a snapshot of the LUN, and then all or some sectors of the snapshot return.</summary>
internal sealed class RevertScenario(PoolWorld world, RevertFault fault)
{
    private const long SizeBytes = 128L << 20;
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    /// <summary>Long enough for a failover, or for a host to rejoin.</summary>
    private readonly TimeSpan recovery = world.Timing.FailoverBound + world.Timing.JoinHeld + Minute;

    /// <summary>Successive seeds go through all faults.</summary>
    public static RevertFault FaultOf(ulong seed) => (RevertFault)(seed % (ulong)Enum.GetValues<RevertFault>().Length);

    public void Run()
    {
        world.RunUntil(w => FailoverScenario.IsFull(w) && w.Hosts.All(host => host.Node?.Membership.IsValid == true), recovery, "an SPM");
        world.RunFor(Minute);
        var follower = world.Hosts.First(host => host != world.Leader);
        var (deleted, used, idle) = (CreateVolume(), CreateVolume(), CreateVolume());
        Demand(FailoverScenario.Try(world, follower, () => follower.ActivateAsync(used)) is null, "the volume was not activated");
        follower.StopGuest(used);
        var (snapshot, older) = (world.Disk.Bytes.Snapshot(), ReadGroup().Version);
        var landLate = KeepLateWrites();
        world.Book.Deleting(deleted);
        Demand(FailoverScenario.Ask(world, new DeleteVolumeRequest(deleted)) is null, "the volume was not deleted");
        // Each follower reads the deletion, and the fault comes at any point between two renewals.
        world.RunFor(3 * world.Timing.IoTimeout + TimeSpan.FromMilliseconds(world.Choice.Pick(20_500, "until the fault")));
        world.Trace(0, $"fault: {fault}");
        if (fault is RevertFault.LateHeaders or RevertFault.LateRenewal)
        {
            landLate();
            DemandRepair(deleted);
            return;
        }

        Revert(snapshot, idle);
        DemandHalt();
        Demand(!follower.Serves(used), "a follower still serves a volume of the reverted LUN");
        Demand(ReadGroup().Version == older, $"the metadata of the reverted LUN was replaced with {ReadGroup().Version}");
    }

    private Action KeepLateWrites()
    {
        long[] offsets = fault == RevertFault.LateHeaders
            ? [.. world.Metadata.Images.Select(image => image.Area.OffsetBytes)]
            : [world.Domain.IdsOffset + world.Domain.Geometry.HostIdOffset(world.Leader!.Id)];
        var sectors = offsets.Select(offset => (Offset: offset, Bytes: new byte[world.Disk.SectorSize])).ToList();
        sectors.ForEach(sector => world.Disk.Bytes.Read(sector.Offset, sector.Bytes));
        return () => sectors.ForEach(sector => world.Disk.Bytes.Write(sector.Offset, sector.Bytes));
    }

    private void DemandRepair(string deleted)
    {
        // An open term leaves the repair to the next one (R35).
        world.RunFor(world.Options.IsQuick ? recovery : TimeSpan.FromSeconds(1.5));
        Demand(ReadGroup().Find(deleted) is null, "the late headers were not repaired in time");
        world.RunFor(2 * recovery);
        world.RunUntil(FailoverScenario.IsFull, recovery, "an SPM after the late write");
        CreateVolume();
    }

    private void Revert(Action snapshot, string volume)
    {
        var spm = world.Leader!;
        if (fault == RevertFault.RevertWithoutSpm)
        {
            spm.Reset();
        }

        // The other checkers presume storage that keeps what it has acknowledged.
        (world.IsReverted, world.Disk.Landed) = (true, null);
        if (fault == RevertFault.RevertDuringCommit)
        {
            BeforeJournalWrite(spm, snapshot);
        }
        else
        {
            snapshot();
        }

        if (fault is RevertFault.RevertBeforeCommit or RevertFault.RevertDuringCommit)
        {
            var extend = new ExtendVolumeRequest(3 * SizeBytes, null, null, null) { Volume = volume };
            Demand(FailoverScenario.Ask(world, extend) is not null, "a change of the reverted LUN was acknowledged");
        }
    }

    private void BeforeJournalWrite(PoolHost spm, Action act)
    {
        var (issuing, journal) = (spm.Path.Issuing, world.Domain.Layout.Journal);
        spm.Path.Issuing = io =>
        {
            if (io.Overlaps(world.Places.Spm + journal.OffsetBytes, (int)journal.SizeBytes))
            {
                spm.Path.Issuing = issuing;
                act();
            }
        };
    }

    private void DemandHalt()
    {
        world.RunFor(world.Timing.IoTimeout + TimeSpan.FromSeconds(2));
        foreach (var host in world.Hosts.Where(host => host.IsUp))
        {
            Demand(host.Domain!.Halt.IsRaised, $"host {host.Id} has not noticed the revert");
            host.Path.Issuing = io => world.Fail($"C17, R57: host {host.Id} writes at {io.Offset} after it has noticed the revert");
        }

        var resets = world.Hosts.Sum(host => host.Resets.Count);
        world.RunFor(2 * recovery);
        Demand(world.Leader is null, "a host leads the reverted LUN");
        Demand(world.Hosts.Sum(host => host.Resets.Count) == resets, "a watchdog has reset a host that had stopped writing");
    }

    private string CreateVolume()
    {
        var request = new CreateVolumeRequest($"{RandomIdentity.Guid(world.Choice)}", null, 8 * SizeBytes, "cow", null);
        Demand(FailoverScenario.Ask(world, request) is null, "no volume was created");
        return request.Volume!;
    }

    private VolumeGroup ReadGroup() => MetadataReader.ReadAsync([new FormatLun(world.Disk).Metadata]).AsTask().Result.Group!;

    private void Demand(bool holds, string otherwise)
    {
        if (!holds)
        {
            world.Fail($"C17, R57: {otherwise}");
            world.RunFor(TimeSpan.Zero);
        }
    }
}
