using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using OvirtSpm.Api.Http;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Tests.WholeGuests;

public sealed class TwoOperatorTests : IAsyncLifetime
{
    const string Change = "/changes";

    static readonly GuestRequest toMonday = new RevertGuestRequest("monday"), toTuesday = new RevertGuestRequest("tuesday");

    ThreeHosts hosts = null!;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, Sweep.Seeds(sample: 1, whole: 4))];

    public async ValueTask InitializeAsync() => hosts = await ThreeHosts.StartAsync();

    public ValueTask DisposeAsync() => hosts.DisposeAsync();

    [Theory, MemberData(nameof(Seeds))]
    [Trait("sweep", "workflows")]
    public async Task H35_H36_hold_in_random_walks(int seed)
    {
        await hosts.BackUpAsync();
        var walk = new TwoOperatorWalk(hosts, seed);
        try
        {
            for (var round = Sweep.Count(sample: 8, whole: 25); round > 0; round--)
            {
                await walk.RoundAsync();
            }
        }
        catch (Exception failed)
        {
            Assert.Fail($"{failed}\nafter these steps:\n{string.Join('\n', walk.Trace.TakeLast(120))}");
        }
    }

    /// <summary>The successor reverts to Tuesday, and the guest writes. A revert to Monday that came now would change one disk.</summary>
    [Theory, Trait("sweep", "workflows")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task H36_a_holder_that_is_killed_or_fenced_at_any_step_changes_nothing_after_its_successor(bool isFenced)
    {
        for (var steps = Sweep.Count(sample: 6, whole: 0); ; steps += Sweep.Stride(7))
        {
            await hosts.ResetAsync();
            await TakeSnapshotsAsync();
            var first = await hosts.BeginAsync(hosts.Second, toTuesday);
            for (var done = 0; done < steps && !first.HasEnded || first.IsAt(SteppedRun.InSpm); done++)
            {
                await hosts.StepAsync(first);
            }
            if (first.HasEnded)
            {
                Assert.True(steps > 8, "the revert has hardly any steps");
                return;
            }
            hosts.Fence(isFenced ? hosts.Second : null);
            await (isFenced ? Task.CompletedTask : hosts.KillAsync(first));

            await hosts.RunAsync(hosts.Third, toMonday);
            await hosts.WriteAsync();
            await hosts.RunAsync(hosts.Third, new SnapshotGuestRequest("wednesday"));
            await hosts.FinishAsync(first);

            await AssertStartsWithAsync(4);
        }
    }

    [Fact]
    public async Task H36_a_late_step_of_a_killed_holder_is_refused()
    {
        await TakeSnapshotsAsync();
        var first = await BeginAsync(toMonday, until: Change);
        await hosts.KillAsync(first);

        await hosts.RunAsync(hosts.Third, new DeleteGuestRequest());
        await hosts.FinishAsync(first);

        Assert.Equal([3, 3], await hosts.ReadAsync(hosts.Guest));
    }

    [Fact]
    public async Task H36_a_successor_waits_for_a_step_that_the_SPM_has_admitted()
    {
        await TakeSnapshotsAsync();
        var first = await BeginAsync(toMonday, until: SteppedRun.InSpm);
        await hosts.KillAsync(first);
        var second = await hosts.BeginAsync(hosts.Third, toTuesday);
        await hosts.StepToAsync(second, SteppedRun.EndsAttempt);

        var ending = second.StepAsync();
        Assert.NotSame(ending, await Task.WhenAny(ending, Task.Delay(300, TestContext.Current.CancellationToken)));
        await hosts.FinishAsync(first);
        await ending;

        Assert.Contains("some of its disks lack", (await hosts.FinishAsync(second))?.Message, StringComparison.Ordinal);
        Assert.NotNull(hosts.Guest.Rollback);
        await hosts.RunAsync(hosts.Third, toMonday);
        await AssertStartsWithAsync(1);
    }

    [Fact]
    public async Task H35_a_fenced_holder_that_returns_neither_lifts_the_block_nor_ends_the_claim_of_its_successor()
    {
        await TakeSnapshotsAsync();
        var first = await BeginAsync(toTuesday, until: "CALL EndRollback");
        hosts.Fence(hosts.Second);
        var second = await hosts.BeginAsync(hosts.Third, toMonday);
        await hosts.StepToAsync(second, SteppedRun.InSpm);
        await hosts.StepAsync(second);

        Assert.Contains("has lost guest 'vm'", (await hosts.FinishAsync(first))?.Message, StringComparison.Ordinal);

        Assert.NotNull(hosts.Guest.Rollback);
        Assert.Null(await hosts.FinishAsync(second));
        await AssertStartsWithAsync(1);
    }

    [Fact]
    public async Task H35_of_two_commands_that_have_found_no_claim_only_one_runs()
    {
        await TakeSnapshotsAsync();
        var first = await BeginAsync(toTuesday, until: "CALL Claim");
        var second = await hosts.BeginAsync(hosts.Third, toMonday);
        await hosts.StepToAsync(second, Change);

        Assert.Contains("'spm snapshot revert --guest vm monday' is running on 'host3'", (await hosts.FinishAsync(first))?.Message,
            StringComparison.Ordinal);
        Assert.Same(second, await hosts.BeginAsync(hosts.Second, toMonday));
        Assert.Null(await hosts.FinishAsync(second));
    }

    [Fact]
    public async Task H36_a_silent_holder_keeps_its_claim_until_it_is_fenced()
    {
        await TakeSnapshotsAsync();
        await BeginAsync(toTuesday, until: Change);
        hosts.Third.Hosts.Unreachable.Add("host2");

        var refused = await Assert.ThrowsAsync<Refusal>(() => hosts.BeginAsync(hosts.Third, toMonday));
        Assert.Matches("'spm snapshot revert --guest vm tuesday' may still be running on 'host2'.*spm host", refused.Message);

        hosts.Fence(hosts.Second);
        await hosts.RunAsync(hosts.Third, toMonday);
        await AssertStartsWithAsync(1);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task H35_a_cleanup_spares_the_snapshot_of_the_same_name_that_another_command_has_taken(bool isKilled)
    {
        var request = new SnapshotGuestRequest("one");
        var first = await BeginAsync(request, until: Change);
        await hosts.Spm.AskAsync(new VolumeChange.CreateSnapshot("one") { Volume = "vm-1" });
        if (isKilled)
        {
            await hosts.KillAsync(first);
            first = await hosts.BeginAsync(hosts.Third, request);
        }

        Assert.IsType<Refusal>(await hosts.FinishAsync(first));

        Assert.Equal(["vm-0", "vm-1", "vm-1@one"], (await hosts.Spm.VolumesAsync()).Select(volume => volume.Alias).Order());
    }

    [Fact]
    public async Task H33_a_snapshot_during_which_the_guest_has_run_is_never_complete()
    {
        var run = await BeginAsync(new SnapshotGuestRequest("one"), until: SteppedRun.InSpm);
        await hosts.WriteAsync();

        while (!run.HasEnded)
        {
            await hosts.StepAsync(run);
            Assert.DoesNotContain("one complete", await hosts.SnapshotsAsync());
        }

        Assert.Contains("was started or changed meanwhile", run.Failure?.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task H35_a_guest_is_not_unregistered_during_an_operation(bool force)
    {
        await BeginAsync(new SnapshotGuestRequest("one"), until: Change);
        await using var node = new NodeClient(hosts.Third.Url);

        var refused = await Assert.ThrowsAsync<Refusal>(() => node.UnregisterGuestAsync("vm", force));

        Assert.Contains("'spm snapshot create --guest vm --name one' is running on 'host2'", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task H35_a_restore_in_place_refuses_a_revert_and_stops_when_its_task_is_cancelled()
    {
        await hosts.BackUpAsync();
        await TakeSnapshotsAsync();
        var restore = await hosts.BeginAsync(hosts.Second, ThreeHosts.Restore);
        var task = hosts.Guest.Claims![0].Task!;
        var busy = await Assert.ThrowsAsync<Refusal>(() => hosts.BeginAsync(hosts.Third, toTuesday));
        Assert.Matches($"--in-place' is running on 'host2'.*'spm task cancel {task}'", busy.Message);

        await using var node = new NodeClient(hosts.Third.Url);
        await node.EndTaskAsync(task);

        Assert.NotNull(await hosts.FinishAsync(restore));
        Assert.Equal(3, (await hosts.ReadAsync(hosts.Guest))[1]);
        Assert.NotNull(hosts.Guest.Rollback);
        await hosts.RunAsync(hosts.Third, ThreeHosts.Restore);
        await AssertStartsWithAsync(1);
    }

    [Fact]
    public async Task H36_a_revert_takes_over_from_a_restore_whose_command_has_died_and_ends_its_upload()
    {
        await hosts.BackUpAsync();
        await TakeSnapshotsAsync();
        var restore = await BeginAsync(ThreeHosts.Restore, until: "/finish");
        await hosts.KillAsync(restore);

        await hosts.RunAsync(hosts.Third, toTuesday);

        Assert.DoesNotContain(hosts.Spm.Tasks.List(), task => !task.HasEnded);
        await hosts.FinishAsync(restore);
        await AssertStartsWithAsync(2);
    }

    [Fact]
    public async Task H37_a_clone_repeats_a_copy_that_a_change_of_the_SPM_has_rolled_back()
    {
        await hosts.WriteAsync();
        var clone = await BeginAsync(new CloneGuestRequest("copy"), until: "POST /v1/volumes");

        await hosts.StepAsync(clone, Refusal.Conflict("the copy was rolled back.").Because(FailoverReasons.RolledBack));

        Assert.Null(await hosts.FinishAsync(clone));
        Assert.Equal([2, 2], await hosts.ReadAsync(hosts.World.Guests[1]));
        await hosts.World.AssertDisksAsync("copy-vda", "copy-vdb", "vm-0", "vm-1");
    }

    [Fact]
    public async Task H37_a_request_reaches_the_host_of_its_guest_once_and_with_the_role_of_its_caller()
    {
        (hosts.IsStepped, hosts.Guest.Host) = (false, "host2");
        using var served = new Requests(hosts.Second);

        var task = await SendAsync(new SnapshotGuestRequest("one"), new Caller(Role.Operator, "olga"));

        Assert.Equal(2, TaskId.Parse(task.Task).Host);
        Assert.Matches("^Operator olga ", Assert.Single(served.All, one => one.Path == "/v1/definitions/vm/snapshots").For);
        Assert.Matches("^Operator olga ", Assert.Single(served.All, one => one.Path.EndsWith(Change, StringComparison.Ordinal)).For);
    }

    [Fact]
    public async Task H37_another_host_does_the_work_only_for_a_guest_that_is_off()
    {
        (hosts.IsStepped, hosts.Guest.Host, hosts.Guest.IsRunning) = (false, "host2", true);
        hosts.Third.Hosts.Unreachable.Add("host2");
        Assert.Equal(RefusalCode.Unavailable, (await Assert.ThrowsAsync<Refusal>(() => SendAsync(new SnapshotGuestRequest("one")))).Code);

        hosts.Guest.IsRunning = false;
        var task = await SendAsync(new SnapshotGuestRequest("one"));

        Assert.Equal(3, TaskId.Parse(task.Task).Host);
        Assert.Equal(["one complete"], await hosts.SnapshotsAsync());
    }

    [Fact]
    public async Task H37_three_hosts_serve_at_most_20_requests_for_a_revert_of_two_disks()
    {
        await TakeSnapshotsAsync();
        (hosts.IsStepped, hosts.Guest.Host) = (false, "host2");
        using var served = new Requests(hosts.All);

        await SendAsync(toMonday);

        var paths = served.All.Select(one => one.Path).Where(path => !path.Contains("/disk-tasks/", StringComparison.Ordinal)).ToList();
        TestContext.Current.TestOutputHelper?.WriteLine($"{paths.Count} requests");
        Assert.True(paths.Count is > 4 and <= 20, string.Join('\n', paths));
        await AssertStartsWithAsync(1);
    }

    /// <summary>Monday has 1, Tuesday has 2, and the guest has 3.</summary>
    async Task TakeSnapshotsAsync()
    {
        foreach (var name in new[] { "monday", "tuesday" })
        {
            await hosts.RunAsync(hosts.Second, new SnapshotGuestRequest(name));
            await hosts.WriteAsync();
        }
    }

    async Task<SteppedRun> BeginAsync(GuestRequest request, string until)
    {
        var run = await hosts.BeginAsync(hosts.Second, request);
        await hosts.StepToAsync(run, until);
        return run;
    }

    /// <summary>Runs a command on host3, as <c>spm</c> does.</summary>
    async Task<TaskReply> SendAsync(GuestRequest request, Caller? caller = null)
    {
        await using var node = new NodeClient(hosts.Third.Url).For(caller ?? new(Role.Admin, "root"));
        return await new DiskRunner(new TestCommand(hosts.Third).Context, node).SendAsync(request with { Disk = "vm" });
    }

    async Task AssertStartsWithAsync(int number)
    {
        Assert.Equal((null, number), (hosts.Guest.Rollback, hosts.Guest.Firmware));
        Assert.Equal([number, number], await hosts.ReadAsync(hosts.Guest));
    }

    /// <summary>Collects the requests that some nodes serve, among them those that they redirect.</summary>
    sealed class Requests : IObserver<KeyValuePair<string, object?>>, IDisposable
    {
        readonly IDisposable[] subscriptions;

        public Requests(params TestNode[] nodes) => subscriptions = Array.ConvertAll(nodes, node => node.Diagnostics.Subscribe(this));

        public ConcurrentQueue<(string Path, string For)> All { get; } = new();

        public void OnNext(KeyValuePair<string, object?> value)
        {
            if (value is { Key: "Microsoft.AspNetCore.Hosting.HttpRequestIn.Start", Value: HttpContext { Request: var request } })
            {
                All.Enqueue(($"{request.Path}", $"{request.Headers[Access.OnBehalfHeader]}"));
            }
        }

        public void OnCompleted()
        {
        }

        public void OnError(Exception error) => throw error;

        public void Dispose() => Array.ForEach(subscriptions, subscription => subscription.Dispose());
    }
}
