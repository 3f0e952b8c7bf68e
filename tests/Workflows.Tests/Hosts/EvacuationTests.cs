using OvirtSpm.Workflows.Hosts;
using Vm = OvirtSpm.Workflows.Tests.Hosts.EvacuatedPool.Vm;

namespace OvirtSpm.Workflows.Tests.Hosts;

public sealed class EvacuationTests
{
    [Fact]
    public async Task Three_guests_migrate_at_once_and_the_registered_ones_return()
    {
        await using var pool = await EvacuatedPool.StartAsync(new("a"), new("b"), new("c"), new("7", IsRegistered: false));
        var (threeRun, running, most) = (new TaskCompletionSource(), 0, 0);
        pool.OnMigration = async (_, stop) =>
        {
            lock (threeRun)
            {
                most = Math.Max(most, ++running);
                if (running == 3)
                {
                    threeRun.TrySetResult();
                }
            }
            await threeRun.Task.WaitAsync(Hang.Limit, stop);
            lock (threeRun)
            {
                running--;
            }
        };

        Assert.Null(await pool.EvacuateAsync());

        Assert.Equal(3, most);
        Assert.Equal("7 migrated host3, a migrated host3, b migrated host3, c migrated host3", Outcomes(pool));
        Assert.True(pool.Source.Hosts.IsInMaintenance);
        Assert.EndsWith("spm host maintenance host2 off --bring-back", pool.Details.Evacuation!.WayBack);

        Assert.Null(await pool.RunAsync(new ReturnGuestsRequest()));

        Assert.Equal("a migrated host2, b migrated host2, c migrated host2", Outcomes(pool));
        Assert.False(pool.Source.Hosts.IsInMaintenance);
    }

    [Fact]
    public async Task A_running_task_is_waited_for_and_a_guest_that_it_has_moved_or_stopped_stays_so()
    {
        await using var pool = await EvacuatedPool.StartAsync(new("busy"), new("moving"), new("stopping"));
        var isBusy = true;
        pool.OnMigration = (guest, _) =>
        {
            if (guest.Name == "busy" && !Interlocked.Exchange(ref isBusy, false))
            {
                return Task.CompletedTask;
            }
            guest.Host = guest.Name == "moving" ? "host1" : guest.Host;
            guest.State = guest.Name == "stopping" ? DefinitionReply.Stopped : guest.State;
            throw Refusal.Conflict("a task is running.").Because(GuestRequest.Busy);
        };

        Assert.Null(await pool.EvacuateAsync(restartOthers: true));

        Assert.Equal("busy migrated host3, moving migrated host1", Outcomes(pool));
        Assert.Equal(DefinitionReply.Stopped, pool.Guests[2].State);
    }

    [Fact]
    public async Task Every_repetition_fails_while_a_guest_remains_and_only_registered_ones_are_restarted()
    {
        await using var pool = await EvacuatedPool.StartAsync(
            new("router", IsRegistered: false, CanMigrate: false), new("web", CanMigrate: false));

        Assert.Matches("not moved from 'host2': (router, web|web, router).*--restart-others", await pool.EvacuateAsync());
        Assert.Contains("not moved from 'host2': router.", await pool.EvacuateAsync(restartOthers: true));

        Assert.Equal("router left , web restarted host3", Outcomes(pool));
    }

    [Fact]
    public async Task A_guest_that_no_other_host_can_start_is_off_until_the_return_unlike_one_that_its_user_has_stopped()
    {
        await using var pool = await EvacuatedPool.StartAsync(
            new("tied", CanMigrate: false) { Needs = "host2" }, new("off") { State = DefinitionReply.Stopped, Home = "host2" });

        Assert.Null(await pool.EvacuateAsync(restartOthers: true));
        Assert.Equal("tied stopped ", Outcomes(pool));
        Assert.Null(await pool.RunAsync(new ReturnGuestsRequest()));

        Assert.Equal("tied started host2", Outcomes(pool));
        Assert.Equal(DefinitionReply.Stopped, pool.Guests[1].State);
    }

    [Fact]
    public async Task A_guest_that_does_not_start_at_home_runs_again_where_it_was()
    {
        await using var pool = await EvacuatedPool.StartAsync(
            new Vm("web", CanMigrate: false) { Host = "host3", Home = "host2", Needs = "host3" });

        Assert.Contains("have not returned: web.", await pool.RunAsync(new ReturnGuestsRequest { RestartOthers = true }));

        Assert.Equal((DefinitionReply.Running, "host3"), (pool.Guests[0].State, pool.Guests[0].Host));
    }

    [Fact]
    public async Task No_guest_is_shut_down_for_a_fault_of_its_destination()
    {
        var failure = Refusal.Conflict("its libvirt is not running.").Because(Api.Http.IMigrationSource.OfDestination);
        await using var pool = await EvacuatedPool.StartAsync(new Vm("web") { Failure = failure });

        Assert.Contains("not moved from 'host2': web.", await pool.EvacuateAsync(restartOthers: true));

        Assert.Equal((DefinitionReply.Running, "host2"), (pool.Guests[0].State, pool.Guests[0].Host));
    }

    [Fact]
    public async Task A_cancellation_ends_the_migrations_and_restarts_no_guest()
    {
        await using var pool = await EvacuatedPool.StartAsync(new("a"), new("b"), new("c"), new("d"));
        using var interrupt = new CancellationTokenSource();
        pool.OnMigration = async (_, stop) =>
        {
            await interrupt.CancelAsync();
            await Task.Delay(Hang.Limit, stop);
        };

        await Assert.ThrowsAsync<WorkCancelledException>(() => pool.EvacuateAsync(restartOthers: true, interrupt.Token));

        await using var source = new NodeClient(pool.Source.Url);
        Assert.All(await source.DiskTasksAsync(), task => Assert.Equal("cancelled", task.State));
        Assert.All(pool.Guests, guest => Assert.Equal((DefinitionReply.Running, "host2"), (guest.State, guest.Host)));
    }

    [Fact]
    public async Task A_guest_that_starts_meanwhile_or_that_libvirt_does_not_manage_fails_it_and_a_saved_one_is_named()
    {
        await using var pool = await EvacuatedPool.StartAsync(new("web"), new("old") { State = DefinitionReply.Saved });
        pool.Source.Watched.Add(new GuestReply("plain", "/run/plain.qmp", "running", []));
        pool.OnMigration = (_, _) => Task.Run(() => pool.Guests.Add(new("late")));

        Assert.Contains("not moved from 'host2': plain, late.", await pool.EvacuateAsync());

        Assert.Contains("guest 'old' stays on 'host2' with its saved memory", Assert.Single(pool.Details.Notes));
    }

    [Fact]
    public async Task A_host_whose_node_is_down_is_evacuated_only_once_it_is_dead_and_has_no_active_disk()
    {
        await using var pool = await EvacuatedPool.StartAsync();
        await pool.Source.StopAnsweringAsync();
        Assert.Contains("Start that node", await pool.EvacuateAsync());

        pool.Introduce(host => host.Name == "host2" ? host with { State = "dead" } : host);
        var disk = VolumeReply.Merged("db") with { ActiveHosts = [new("host2", 2, ActiveHost.Write)] };
        pool.Nodes[0].Intercept = request => request is ListVolumesRequest ? new[] { disk } : null;
        Assert.Contains("spm host confirm-dead host2", await pool.EvacuateAsync());

        pool.Nodes[0].Intercept = _ => null;
        pool.Guests.Add(new("web"));
        Assert.Null(await pool.EvacuateAsync());
        Assert.Equal("web started host3", Outcomes(pool));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_node_of_the_previous_release_is_refused_before_anything_changes(int index)
    {
        await using var pool = await EvacuatedPool.StartAsync(new Vm("web"));
        pool.Nodes[index].Build = "1.5.0+0e951ce3";
        pool.Introduce();
        var advice = $"Upgrade ovirt-spm on 'host{index + 1}' first";

        Assert.Contains(advice, await pool.EvacuateAsync(restartOthers: true));
        Assert.False(pool.Source.Hosts.IsInMaintenance);

        (pool.Guests[0].Host, pool.Guests[0].Home) = ("host3", "host2");
        var failure = await pool.RunAsync(new ReturnGuestsRequest { RestartOthers = true });
        Assert.Contains(advice, pool.Details.Evacuation?.Guests[0].Error ?? failure);

        pool.Guests[0].Host = $"host{index + 1}";
        await using var node = new NodeClient(pool.Nodes[0].Url);
        var migration = new MigrateGuestRequest { Disk = $"{pool.Guests[0].Uuid}" };
        Assert.Contains(advice, (await Assert.ThrowsAsync<Refusal>(() => node.BeginAsync(migration))).Message);
    }

    [Fact]
    [Trait("sweep", "workflows")]
    public async Task An_interrupted_evacuation_is_completed_by_repeating_it()
    {
        await using var pool = await EvacuatedPool.StartAsync();
        var request = new EvacuateHostRequest("host3") { Disk = "host2", RestartOthers = true };
        await TestCommand.InterruptEverywhereAsync(
            [pool.Nodes[0]],
            prepare: () =>
            {
                pool.Guests.Clear();
                pool.Guests.AddRange([new("web"), new("tied", CanMigrate: false)]);
                return Task.CompletedTask;
            },
            operation: context => new Evacuation(context, pool.Nodes[0].Url, request).RunAsync(),
            check: () =>
            {
                Assert.All(pool.Guests, guest => Assert.Equal("running host3 host2", $"{guest.State} {guest.Host} {guest.Home}"));
                return Task.CompletedTask;
            });
    }

    static string Outcomes(EvacuatedPool pool) => string.Join(
        ", ", pool.Details.Evacuation!.Guests.Select(one => $"{one.Guest} {one.Result} {one.Host}").Order(StringComparer.Ordinal));
}
