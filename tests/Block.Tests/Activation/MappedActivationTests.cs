using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.Contracts;
using OvirtSpm.DataPath;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Linux.Maps;
using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.Tests.Doubles.Activation;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Block.Tests.Activation;

public class MappedActivationTests
{
    readonly FakeDeviceMapper kernel = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_volume_is_marked_on_the_LUN_before_it_is_mapped_and_until_it_is_not(bool readOnly)
    {
        var (lun, volume, _) = await VolumeAsync();
        var host = await TestHost.JoinAsync(lun, 2, kernel);
        kernel.Before = _ => Assert.False(host.Maps.ReadOwnAsync().GetAwaiter().GetResult().IsIdle);
        var active = await host.Activator.ActivateAsync(volume, readOnly);
        var (group, lv) = (host.Domain.Group, host.Domain.Group.Find(volume)!);
        Assert.Equal((LvmDeviceName.Of(group.Name, lv.Name), LvmDeviceName.UuidOf(group.Uuid, lv.Uuid), readOnly), (kernel.Only.Name, kernel.Only.Uuid, kernel.Only.ReadOnly));
        Assert.Equal(DmTable.For(group, lv, _ => "8:0").Select(line => $"{line}"), kernel.Only.Live.Select(line => $"{line.StartSector} {line.LengthSectors} {line.Type} {line.Parameters}"));
        Assert.Contains($"driver=host_device,", active.BlockDevice, StringComparison.Ordinal);
        Assert.Contains($"filename=/dev/{group.Name}/{volume},", active.BlockDevice, StringComparison.Ordinal);

        await host.Activator.DeactivateAsync(active.Volume);
        Assert.Equal(0, kernel.Count);
        Assert.Equal("nodes gone", kernel.Calls[^1]);
        Assert.True((await host.Maps.ReadOwnAsync()).IsIdle);
    }

    [Fact]
    public async Task R10_a_volume_is_not_mapped_while_a_QEMU_that_has_lost_its_socket_runs()
    {
        var (host, active, _) = await ActiveAsync();
        await host.Activator.DeactivateAsync(active.Volume);
        host.Outlived[$"{active.Volume}"] = ["process 4711 (qemu)"];

        var again = await host.Activator.ActivateAsync($"{active.Volume}", readOnly: false);

        Assert.Equal(0, kernel.Count);
        Assert.Equal($"/run/{active.Volume}.sock", again.Served.SocketPath);
    }

    [Fact]
    public async Task What_somebody_has_open_is_not_deactivated_and_goes_on()
    {
        var (host, active, term) = await ActiveAsync();
        kernel.Open();
        Assert.Equal(RefusalCode.Conflict, (await Assert.ThrowsAsync<Refusal>(() => host.PassUntilDoneAsync(host.Activator.DeactivateAsync(active.Volume)))).Code);
        Assert.False((await host.Maps.ReadOwnAsync()).IsIdle);
        Assert.Equal(2 * Extent, (await GrowAsync(host, term, active, 2 * Extent)).AllocatedBytes);
        kernel.Open(0);
        await host.Activator.DeactivateAsync(active.Volume);
        Assert.True((await host.Maps.ReadOwnAsync()).IsIdle);
    }

    /// R8: its entry goes only when nothing can be written to its extents any more.
    [Fact]
    public async Task By_force_every_request_of_an_opener_fails_before_the_volume_is_given_back()
    {
        var (host, active, _) = await ActiveAsync();
        kernel.Open();
        Assert.Equal(["a program"], await active.Served.UsersAsync(TimeSpan.Zero));
        kernel.Before = _ => Assert.False(host.Maps.ReadOwnAsync().GetAwaiter().GetResult().IsIdle);
        await host.Activator.DeactivateAsync(active.Volume, force: true);
        Assert.Equal(["error"], kernel.Only.Live.Select(target => target.Type).Distinct());
        Assert.True((await host.Maps.ReadOwnAsync()).IsIdle);
        Assert.Empty(host.Activator.Active);
    }

    /// One LUN of several does not answer: its volume waits, and nothing else does.
    [Fact]
    public async Task By_force_a_volume_whose_storage_does_not_answer_holds_up_no_other()
    {
        var (host, active, _) = await ActiveAsync();
        kernel.Open();
        using var answers = new ManualResetEventSlim();
        kernel.Before = step =>
        {
            if (step == "resume")
            {
                answers.Wait();
            }
        };
        for (var asked = 0; asked < 2; asked++)
        {
            var refusal = await Assert.ThrowsAsync<Refusal>(() => host.PassUntilDoneAsync(host.Activator.DeactivateAsync(active.Volume, force: true)));
            Assert.Equal(RefusalCode.Unavailable, refusal.Code);
        }
        Assert.False((await host.Maps.ReadOwnAsync()).IsIdle);
        answers.Set();
        kernel.Open(0);
        await host.PassUntilDoneAsync(Task.Run(async () =>
        {
            while (await Record.ExceptionAsync(() => host.Activator.DeactivateAsync(active.Volume, force: true)) is not null)
            {
            }
        }));
        Assert.True((await host.Maps.ReadOwnAsync()).IsIdle);
    }

    [Fact]
    public async Task What_udev_has_open_for_a_moment_is_not_in_use()
    {
        var (host, active, _) = await ActiveAsync();
        kernel.Open();
        var users = active.Served.UsersAsync(TimeSpan.FromSeconds(2));
        host.Pass(TimeSpan.FromMilliseconds(100));
        Assert.False(users.IsCompleted);
        kernel.Open(0);
        await host.PassUntilDoneAsync(users);
        Assert.Empty(await users);
    }

    /// udev looks at a map whenever a program that wrote to it has closed it: right after a guest's end the kernel refuses to remove it.
    [Fact]
    public async Task What_udev_has_open_for_a_moment_is_deactivated_when_it_has_looked()
    {
        var (host, active, _) = await ActiveAsync();
        kernel.Open();
        var tries = 0;
        kernel.Before = step =>
        {
            if (step == "remove" && ++tries == 3)
            {
                kernel.Open(0);
            }
        };
        await host.PassUntilDoneAsync(host.Activator.DeactivateAsync(active.Volume));
        Assert.Equal(3, tries);
        Assert.Equal(0, kernel.Count);
        Assert.True((await host.Maps.ReadOwnAsync()).IsIdle);
    }

    /// R12: the answer's segments, while it is open, in one resume.
    [Fact]
    public async Task An_answer_is_loaded_below_an_opener_and_an_older_one_is_not()
    {
        var (host, active, term) = await ActiveAsync();
        kernel.Open();
        var before = kernel.Only.Live;
        var reply = await GrowAsync(host, term, active, 3 * Extent);
        Assert.Equal(["create", "load", "resume", "load", "resume"], kernel.Calls);
        Assert.Equal(3 * Extent / 512, kernel.Only.Live.Sum(target => target.LengthSectors));
        Assert.True(MapTable.IsPrefix(before, kernel.Only.Live));
        var old = reply with { Seqno = reply.Seqno - 1 };
        Assert.Equal(GrowRefusal.Older, Assert.IsType<GrowOutcome.Refused>(await host.Segments.GrowAsync(active.Volume, old)).Reason);
    }

    /// Somebody's lvchange or dmsetup came between: what the kernel has counts, not what this node remembers.
    [Fact]
    public async Task An_answer_is_not_loaded_over_a_table_that_is_not_ours()
    {
        var (host, active, term) = await ActiveAsync();
        kernel.Set(kernel.Only with { OpenCount = 1, Live = [kernel.Only.Live[0] with { Parameters = "8:0 1" }] });
        await Assert.ThrowsAsync<Refusal>(() => GrowAsync(host, term, active, 3 * Extent));
        Assert.Equal("8:0 1", kernel.Only.Live[0].Parameters);
    }

    [Fact]
    public async Task A_node_that_ends_leaves_the_map_to_its_guests_and_finds_it_again()
    {
        var (host, active, _) = await ActiveAsync();
        kernel.Open();
        await host.Activator.Shutdown.CloseAsync();
        Assert.Equal(1, kernel.Only.OpenCount);
        var calls = kernel.Calls.Count;
        var next = await TestHost.JoinAsync(host.Lun, 2, kernel);
        await next.Activator.Restorer.RestoreAsync();
        Assert.Equal(active.Volume, Assert.Single(next.Activator.Active).Volume);
        Assert.Empty(await next.Maps.AdoptAsync(next.Membership.Generation));
        Assert.Equal(calls, kernel.Calls.Count);
    }

    [Theory]
    [InlineData("create")]
    [InlineData("load")]
    [InlineData("resume")]
    public async Task A_node_killed_between_two_steps_finds_the_rest_to_be_done(string killedBefore)
    {
        var (lun, volume, _) = await VolumeAsync();
        var host = await TestHost.JoinAsync(lun, 2, kernel);
        kernel.Before = step =>
        {
            if (step == killedBefore)
            {
                lun.BeforeWrite = (_, _) => throw new IOException("the node is dead");
                kernel.Before = _ => throw new IOException("the node is dead");
                kernel.Before(step);
            }
        };
        await Assert.ThrowsAnyAsync<Exception>(() => host.Activator.ActivateAsync(volume, readOnly: false));
        (kernel.Before, lun.BeforeWrite) = (null, null);
        Assert.Equal(killedBefore == "create" ? 0 : 1, kernel.Count);

        var next = await TestHost.JoinAsync(lun, 2, kernel);
        await next.Activator.Restorer.RestoreAsync();
        Assert.Equal(volume, Assert.Single(next.Activator.Active).Volume.ToString());
        Assert.Equal((true, false, false), (kernel.Only.HasLive, kernel.Only.HasInactive, kernel.Only.IsSuspended));
        Assert.Equal(Extent / 512, kernel.Only.Live.Sum(target => target.LengthSectors));
    }

    /// R11: the extents stay this host's for as long as the kernel maps them, whatever else went wrong.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_activation_whose_map_does_not_go_again_stays_marked_until_it_does(bool isNewerThanNode)
    {
        var (lun, volume, term) = await VolumeAsync();
        var host = await TestHost.JoinAsync(lun, 2, kernel);
        volume = isNewerThanNode ? $"{await term.CreateAsync()}" : volume;
        kernel.Before = step =>
        {
            if (step is "resume" or "remove")
            {
                throw new IOException("no memory");
            }
        };
        await Assert.ThrowsAnyAsync<Exception>(() => host.Activator.ActivateAsync(volume, readOnly: false));
        Assert.False((await host.Maps.ReadOwnAsync()).IsIdle);
        kernel.Before = null;
        await host.Maps.AdoptAsync(host.Membership.Generation);
        Assert.Equal(0, kernel.Count);
        Assert.True((await host.Maps.ReadOwnAsync()).IsIdle);
    }

    [Fact]
    public async Task Left_maps_that_no_entry_covers_go_and_are_cut_off_when_they_are_open_and_stale()
    {
        var (host, active, _) = await ActiveAsync();
        await host.Maps.SetAsync(active.Slot, ActivationMode.Inactive, host.Membership.Generation);
        kernel.Set(kernel.Only with { OpenCount = 1 });
        await (await TestHost.JoinAsync(host.Lun, 2, kernel)).Activator.Restorer.RestoreAsync();
        Assert.Equal("linear", kernel.Only.Live[0].Type);

        kernel.Set(kernel.Only with { Live = [kernel.Only.Live[0] with { Parameters = "8:0 1" }] });
        await (await TestHost.JoinAsync(host.Lun, 2, kernel)).Activator.Restorer.RestoreAsync();
        Assert.Equal("error", kernel.Only.Live[0].Type);
        Assert.Equal("remove later", kernel.Calls[^1]);

        kernel.Open(0);
        await (await TestHost.JoinAsync(host.Lun, 2, kernel)).Activator.Restorer.RestoreAsync();
        Assert.Equal(0, kernel.Count);
    }

    [Fact]
    public async Task A_confirmed_dead_host_that_lives_has_its_open_map_cut_off()
    {
        var (host, active, _) = await ActiveAsync();
        kernel.Open();
        await host.Maps.SetAsync(active.Slot, ActivationMode.Inactive, host.Membership.Generation);
        Assert.True(await host.Activator.Shutdown.DropUnmarkedAsync());
        Assert.Equal("error", kernel.Only.Live[0].Type);
        Assert.Empty(host.Activator.Active);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task R40_any_read_that_shows_the_tag_cuts_off_an_open_map(bool isLeftByEarlierProcess)
    {
        var (host, _, term) = await ActiveAsync();
        kernel.Open();
        var fenced = new FencedBoot(host.Membership.Identity.HostId, host.Machine.BootId);
        await term.Term.CommitAsync("fence", "not fenced", draft => draft.ChangeVgTags([], [fenced.Tag]));
        if (isLeftByEarlierProcess)
        {
            host = await TestHost.JoinAsync(host.Lun, 2, kernel);
            await host.Activator.Restorer.RestoreAsync();
        }
        var watch = new FencedBootWatch(host.Membership, host.Maps, host.Activator, new ManualClock(), NullLogger.Instance);
        var watching = watch.RunAsync(CancellationToken.None);

        await host.Domain.DetectMoveAsync();

        await watching.WaitAsync(Hang.Limit);
        Assert.Equal("error", kernel.Only.Live[0].Type);
        Assert.Empty(host.Activator.Active);
    }

    /// R11: loaded between the two steps of the other, the answer's table would be made live instead of the one that fails everything.
    [Fact]
    public async Task An_answer_that_comes_while_a_map_is_cut_off_does_not_bring_it_back()
    {
        var (host, active, term) = await ActiveAsync();
        kernel.Open();
        using var answerComes = new ManualResetEventSlim();
        using var cutIsLoaded = new ManualResetEventSlim();
        kernel.Before = step =>
        {
            // Each waits for the other to come between; only without order among them does it.
            if (step == "load" && !answerComes.IsSet)
            {
                answerComes.Set();
                cutIsLoaded.Wait(TimeSpan.FromMilliseconds(500));
            }
            else if (step == "resume")
            {
                cutIsLoaded.Set();
                SpinWait.SpinUntil(() => kernel.Calls.Count(call => call == "load") >= 3, TimeSpan.FromMilliseconds(500));
            }
        };
        var growing = Task.Run(() => GrowAsync(host, term, active, 3 * Extent));
        Assert.True(answerComes.Wait(TimeSpan.FromMinutes(1)));
        Assert.IsType<DeactivateOutcome.Returned>(await active.Export.CutOffAsync(TimeSpan.FromMinutes(1)));
        await Task.WhenAny(growing);
        Assert.Equal("error", kernel.Only.Live[0].Type);
        kernel.Before = null;
        await Assert.ThrowsAsync<Refusal>(() => GrowAsync(host, term, active, 4 * Extent));
        Assert.Equal("error", kernel.Only.Live[0].Type);
    }

    [Fact]
    public async Task Nothing_is_mapped_exclusively()
    {
        var (lun, volume, _) = await VolumeAsync();
        var host = await TestHost.JoinAsync(lun, 2, kernel);
        Assert.Equal(RefusalCode.Invalid, (await Assert.ThrowsAsync<Refusal>(() => host.Activator.ActivateAsync(volume, readOnly: false, exclusive: true))).Code);
        Assert.Equal(0, kernel.Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_that_comes_back_with_auto_serves_a_guest_where_it_was_served(bool wasMapped)
    {
        var (lun, volume, _) = await VolumeAsync();
        var host = await TestHost.JoinAsync(lun, 2, wasMapped ? kernel : null);
        var before = await host.Activator.ActivateAsync(volume, readOnly: false);
        await host.Activator.Shutdown.CloseAsync();
        var next = await TestHost.JoinAsync(lun, 2, kernel, auto: true);
        await next.Activator.Restorer.RestoreAsync();
        Assert.Equal(before.BlockDevice, Assert.Single(next.Activator.Active).BlockDevice);

        await next.Activator.DeactivateAsync(before.Volume);
        Assert.True((await next.Activator.ActivateAsync(volume, readOnly: false)).Export.OutlivesNode);
    }

    [Fact]
    public async Task A_map_that_was_left_does_not_take_the_socket_from_a_guest()
    {
        var (host, _, _) = await ActiveAsync();
        await host.Activator.Shutdown.CloseAsync();
        var next = await TestHost.JoinAsync(host.Lun, 2, kernel, auto: true);
        next.Programs.Add("qemu");
        await next.Activator.Restorer.RestoreAsync();
        Assert.EndsWith(".sock", Assert.Single(next.Activator.Active).Served.SocketPath);
    }

    [Fact]
    public async Task What_an_extend_of_a_raw_volume_has_not_zeroed_is_mapped_for_no_guest()
    {
        var (lun, _, term) = await VolumeAsync();
        var raw = $"{await term.CreateAsync("raw", Extent)}";
        term.Zeroing = () => throw new IOException("no path");
        Assert.True(await TestDomain.DiesAsync(() => term.Extension.ExtendAsync(new ExtendVolumeRequest(2 * Extent, null, null, null) { Volume = raw })));
        var (mapping, choosing) = (await TestHost.JoinAsync(lun, 2, kernel), await TestHost.JoinAsync(lun, 3, kernel, auto: true));
        Assert.Contains("was interrupted",
            (await Assert.ThrowsAsync<Refusal>(() => mapping.Activator.ActivateAsync(raw, readOnly: false))).Message);
        Assert.Equal(Extent, (await choosing.Activator.ActivateAsync(raw, readOnly: false)).Export.SizeBytes);
        Assert.Equal(0, kernel.Count);
    }

    [Fact]
    public async Task A_node_that_starts_again_does_not_grow_an_open_raw_map_over_what_is_not_zeroed()
    {
        var (lun, _, term) = await VolumeAsync();
        var raw = await term.CreateAsync("raw", Extent);
        await (await TestHost.JoinAsync(lun, 2, kernel)).Activator.ActivateAsync($"{raw}", readOnly: false);
        kernel.Open();
        await term.Work.ExtendAsync(term.Work.Find(raw)!, 2 * Extent);

        var next = await TestHost.JoinAsync(lun, 2, kernel);
        await next.Activator.Restorer.RestoreAsync();

        Assert.Equal(raw, Assert.Single(next.Activator.Active).Volume);
        Assert.Equal(Extent / 512, kernel.Only.Live.Sum(target => target.LengthSectors));
    }

    const long Extent = 128L << 20;

    async Task<(TestHost Host, ActiveVolume Active, TestTerm Term)> ActiveAsync()
    {
        var (lun, volume, term) = await VolumeAsync();
        var host = await TestHost.JoinAsync(lun, 2, kernel);
        return (host, await host.Activator.ActivateAsync(volume, readOnly: false), term);
    }

    static async Task<(MemoryLun Lun, string Volume, TestTerm Term)> VolumeAsync()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        return (term.Lun, $"{await term.CreateAsync()}", term);
    }

    static async Task<ExtendVolumeReply> GrowAsync(TestHost host, TestTerm term, ActiveVolume active, long bytes)
    {
        host.Spm = (volume, request) => term.Extension.ExtendAsync(request with { Volume = $"{volume}" }).GetAwaiter().GetResult();
        return await host.Growth.GrowAsync(active.Volume, bytes, default);
    }
}
