using OvirtSpm.Block.Tests.Activation;
using OvirtSpm.Contracts;
using OvirtSpm.DataPath;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;
using static OvirtSpm.Block.Tests.Spm.Devices.ThreeLuns;

namespace OvirtSpm.Block.Tests.Spm.Devices;

/// <summary>A host has lost all paths to a further LUN, whose I/O multipath queues.</summary>
public sealed class LostPathTests
{
    [Fact]
    public async Task A_LUN_without_a_path_is_neither_resized_nor_drained()
    {
        var pool = await LeadAsync(growth: Gib);
        pool.Term.Domain.Devices.HasNoPath = path => path != "a";

        await pool.RefusedAsync(new ResizeDevicesRequest(), "has no usable path");
        await pool.RefusedAsync(new DrainDeviceRequest("b"), "has no usable path");
    }

    [Fact]
    public async Task No_volume_is_moved_to_a_LUN_to_which_a_host_with_active_volumes_has_no_path()
    {
        var pool = await LeadAsync();
        var host = await pool.JoinAsync();
        await host.Activator.ActivateAsync("disk", readOnly: true);
        host.Domain.Devices.HasNoPath = path => path != "a";

        await pool.RefusedAsync(new DrainDeviceRequest("b"), "'host2' (host id 2) cannot read");
    }

    [Fact]
    public async Task No_guest_migrates_to_a_host_that_has_no_path_to_its_LUN()
    {
        var host = await (await LeadAsync()).JoinAsync();
        host.Domain.Devices.HasNoPath = path => path != "a";
        var chains = new ChainActivator(host.Domain, host.Activator, TimeProvider.System);

        await Refusals.RefusedAsync("has no usable path", () => chains.ActivateAsync("disk", readOnly: true, incoming: true));
    }

    [Fact]
    public async Task The_search_for_a_LUN_that_hangs_does_not_delay_that_for_the_next_one()
    {
        var pool = await LeadAsync();
        var finder = new HangingFinder(pool.Group.PhysicalVolumes[2].Uuid);
        using var luns = new LunSet(pool.Luns[0].OpenAgain(), finder, new ManualClock());

        await luns.DiscoverAsync(pool.Group).AsTask().WaitAsync(Hang.Limit);

        Assert.Equal("unplugged", luns.Problem(pool.Group.PhysicalVolumes[2].Uuid));
    }

    [Fact]
    public async Task The_check_reports_a_LUN_without_a_path_and_its_volumes_and_goes_on()
    {
        var pool = await LeadAsync();
        using var luns = new LunSet(pool.Luns[0].OpenAgain(), new UnsteadyFinder(pool), TimeProvider.System);

        var wrong = (await DomainCheck.RunAsync(luns)).Findings.Where(finding => !finding.Ok).ToList();

        Assert.Equal(3, wrong.Count);
        Assert.All(wrong, finding => Assert.Contains("has no usable path", $"{finding}"));
    }

    [Fact]
    public async Task R11_a_volume_stays_active_if_its_LUN_returns_before_the_restarted_node_has_joined()
    {
        var pool = await LeadAsync();
        var disk = await (await pool.JoinAsync()).Activator.ActivateAsync("disk", readOnly: false);
        var next = await pool.SuccessorAsync();
        var (first, finder, clock) = (next.Luns[0].OpenAgain(), new UnsteadyFinder(next) { IsUnplugged = true }, new ManualClock());
        var host = await TestHost.JoinAsync(first, 2, all: new LunSet(first, finder, clock));
        await host.Activator.Restorer.RestoreAsync();
        Assert.Empty(host.Activator.Active);
        Assert.Equal([disk.Volume], host.Activator.Restorer.Postponed);
        Assert.Null(await SlotHold.TryTakeAsync(host.Maps, disk.Slot, () => host.Membership.Generation));

        finder.IsUnplugged = false;
        clock.Pass(TimeSpan.FromMinutes(1));
        await host.Domain.DiscoverDevicesAsync();

        await Refusals.RefusedAsync("has just returned", () => host.Activator.ActivateAsync("disk", readOnly: true));
        await Refusals.RefusedAsync("has just returned", () => host.Activator.DeactivateAsync(disk.Volume, disk.Slot));
        Assert.Empty(await host.Maps.AdoptAsync(host.Membership.Generation));
        Assert.True(await host.Activator.Restorer.RestoreLaterAsync());
        Assert.False(Assert.Single(host.Activator.Active).ReadOnly);
        Assert.Empty(host.Activator.Restorer.Postponed);
    }

    [Fact]
    public async Task R11_a_volume_stays_active_if_a_read_of_its_lease_fails_while_the_node_restarts()
    {
        var pool = await LeadAsync();
        var disk = await (await pool.JoinAsync()).Activator.ActivateAsync("disk", readOnly: false);
        var host = await (await pool.SuccessorAsync()).JoinAsync();
        List<long> votes = [];
        host.Lun.BeforeRead = votes.Add;
        await VolumeLease.WasHeldAsync(host.Domain, disk.Slot, 2);
        host.Lun.BeforeRead = offset => _ = votes.Contains(offset) ? throw new IOException("no path") : 0;

        await host.Activator.Restorer.RestoreAsync();
        Assert.Empty(host.Activator.Active);
        Assert.Empty(await host.Maps.AdoptAsync(host.Membership.Generation));
        host.Lun.BeforeRead = null;

        Assert.True(await host.Activator.Restorer.RestoreLaterAsync());
        Assert.False(Assert.Single(host.Activator.Active).ReadOnly);
    }

    [Fact]
    public async Task R11_no_operation_takes_the_slot_of_an_open_map_that_was_not_restored()
    {
        var host = await (await LeadAsync()).JoinAsync();
        var (slot, isOpen) = ((await host.Activator.ActivateAsync("disk", readOnly: false)).Slot, true);
        var restarted = new ActivationMaps(host.Domain, 2, host.Membership.Identity.MapOwner) { IsMapped = _ => isOpen };
        Assert.Single(await restarted.HoldMarkedAsync(new HashSet<int>()));
        restarted.Release(slot);

        Assert.False(restarted.TryHoldUnused(slot, sharesWithReader: true));
        Assert.Null(await SlotHold.TryTakeAsync(restarted, slot, () => 1));
        isOpen = false;
        Assert.True(restarted.TryHoldUnused(slot));
    }

    /// <summary>Reports that no further LUN has a path.</summary>
    sealed class UnsteadyFinder(ThreeLuns pool) : IDeviceFinder
    {
        readonly ScriptedFinder plugged = new(pool.Luns[1..]);

        public bool IsUnplugged { get; set; }

        public async Task<(ILun? Device, string Problem)> FindAsync(LvmUuid pv, string hint) =>
            IsUnplugged ? (null, "unplugged") : await plugged.FindAsync(pv, hint);

        public bool HasNoPath(string path) => true;

        public ILun Open(string path) => throw new NotSupportedException();
    }

    /// <summary>No search ends before that for the last LUN has begun.</summary>
    sealed class HangingFinder(LvmUuid last) : IDeviceFinder
    {
        readonly TaskCompletionSource askedForLast = new();

        public async Task<(ILun? Device, string Problem)> FindAsync(LvmUuid pv, string hint)
        {
            if (pv == last)
            {
                askedForLast.SetResult();
            }
            await askedForLast.Task;
            return (null, "unplugged");
        }

        public ILun Open(string path) => throw new NotSupportedException();
    }
}
