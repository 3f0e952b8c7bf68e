using OvirtSpm.Contracts;
using OvirtSpm.Formats.Journal;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.SpmNode.Tests.Hooks;

public sealed class PoolHooksTests
{
    const string Id = "3.0f8fad5bd9cb469fa16570867728950e.17", Other = "3.0f8fad5bd9cb469fa16570867728950e.18";

    static readonly VolumeReply Volume = new("a0000000-0000-4000-8000-000000000001", "", null, "leaf", "disk", "raw", "sparse", 1, 1, 1, null, "ready", [], []);

    static readonly TaskReply Done = new(Id, "delete", Volume.Volume, "done", 1, false);

    readonly ScriptedHooks hooks = new();
    readonly ScriptedLook look = new();
    int acts;

    PoolHooks Told => field ??= new PoolHooks(hooks, volume => Task.FromResult<string?>($"/disks/{volume.Alias}"));

    Task<VolumeReply> RenameAsync(string? id, Func<RequestId, TaskReply?>? recall = null) =>
        Told.AskAsync(new VolumeChange.Rename("new") { Volume = "disk", Request = id }, look, () =>
    {
        acts++;
        return Task.FromResult(Volume with { Alias = "new" });
    }, CancellationToken.None, recall);

    [Fact]
    public async Task A_request_is_told_of_once_however_often_it_comes()
    {
        var first = hooks.Holds = new TaskCompletionSource();
        Task[] both = [RenameAsync(Id), RenameAsync(Id)];
        first.SetResult();
        await Task.WhenAll(both);
        await RenameAsync(Id);
        Assert.Equal(["before rename disk /disks/disk", "after rename new /disks/new"], hooks.Told);
        // The pool itself knows what it did before.
        Assert.Equal(3, acts);
        await RenameAsync(Other);
        Assert.Equal(4, hooks.Told.Count);
    }

    [Fact]
    public async Task What_a_hook_refused_stays_refused_and_is_not_done()
    {
        hooks.Objection = Refusal.Conflict("no");
        Assert.Equal("no", (await Assert.ThrowsAsync<Refusal>(() => RenameAsync(Id))).Message);
        hooks.Objection = null;
        await Assert.ThrowsAsync<Refusal>(() => RenameAsync(Id));
        Assert.Equal((0, 1), (acts, hooks.Told.Count));
        await RenameAsync(Other);
        Assert.Equal(1, acts);
    }

    [Fact]
    public async Task What_failed_is_not_told_as_done_and_the_next_attempt_is_the_same_change()
    {
        var request = new DeleteVolumeRequest("disk", Id);
        await Assert.ThrowsAsync<Refusal>(() => Told.AskAsync(request, look, () => Task.FromException<DeleteVolumeReply>(Refusal.Unavailable("later")), CancellationToken.None));
        Assert.Equal(["before delete disk /disks/disk"], hooks.Told);
        await Told.AskAsync(request, look, () => Task.FromResult(new DeleteVolumeReply(Volume.Volume, 0, 0)), CancellationToken.None);
        Assert.Equal(["before delete disk /disks/disk", "after delete disk /disks/disk"], hooks.Told);
    }

    [Fact]
    public async Task What_another_SPM_did_is_not_told_again()
    {
        await RenameAsync(Id, _ => Done);
        Assert.Empty(hooks.Told);
        await RenameAsync(Other, _ => Done with { State = "running" });
        Assert.Equal(["after rename new /disks/new"], hooks.Told);
    }

    [Fact]
    public async Task Without_hooks_the_pool_is_asked_for_nothing_more()
    {
        hooks.Exist = false;
        await RenameAsync(Id);
        Assert.Equal((1, 0), (acts, look.Asked));
    }

    [Fact]
    public async Task An_extend_does_not_wait_for_hooks()
    {
        hooks.Holds = new TaskCompletionSource();
        var renaming = RenameAsync(Id);
        await Told.AskAsync(new ExtendVolumeRequest(1, null, null, null) { Volume = "disk" }, look, () => Task.FromResult(new ExtendVolumeReply("disk", 1, 1, 1, 1, [])), CancellationToken.None);
        Assert.False(renaming.IsCompleted);
        hooks.Holds.SetResult();
        await renaming;
        Assert.Equal(2, hooks.Told.Count);
    }

    [Fact]
    public async Task A_volume_that_is_active_already_is_not_activated_again_for_hooks()
    {
        var reply = new ActivateVolumeReply(Volume.Volume, "/run/socket", false, 1, 1, "", []);
        foreach (var isActive in new[] { false, true })
        {
            await Told.ActivateAsync("disk", look, _ => isActive, () => Task.FromResult(reply), CancellationToken.None);
        }
        Assert.Equal(["before activate disk /disks/disk", "after activate disk /run/socket"], hooks.Told);
    }

    /// A request that a later version adds has to be named here or in HookVerb.
    [Fact]
    public void Of_every_request_it_is_decided_whether_hooks_are_told()
    {
        Type[] silent =
        [
            typeof(ExtendVolumeRequest), typeof(MeasureVolumeRequest), typeof(AddDeviceRequest), typeof(SpaceRequest), typeof(GuardRequest), typeof(CreateLeaseRequest),
            typeof(RebuildLeasesRequest), typeof(AddGrantRequest), typeof(RemoveGrantRequest), typeof(ArrivalRequest),
            typeof(ReplicaRequest), typeof(RefreshVolumeRequest), typeof(GuestVolumeRequest), typeof(DeleteLeaseRequest),
            typeof(FenceHostRequest), typeof(ForgetHostRequest), typeof(TrimRequest), typeof(RememberRequest),
            typeof(ResizeDevicesRequest), typeof(DrainDeviceRequest), typeof(RemoveDeviceRequest), typeof(DeviceViewRequest),
            // The guest's node tells of the whole task.
            .. typeof(LiveStep).GetNestedTypes(),
        ];
        var requests = typeof(IPoolRequest).Assembly.GetTypes().Where(type => type is { IsClass: true, IsAbstract: false } && typeof(IPoolRequest).IsAssignableFrom(type)).ToList();
        Assert.True(requests.Count > 30);
        foreach (var type in requests.Except(silent))
        {
            var request = (IPoolRequest)System.Runtime.CompilerServices.RuntimeHelpers.GetUninitializedObject(type);
            Assert.True(request.OnlyReads || request is GarbageRequest || HookVerb.Of(request) is not null, $"are hooks told of {type.Name}?");
        }
        Assert.All(silent, type => Assert.Null(HookVerb.Of((IPoolRequest)System.Runtime.CompilerServices.RuntimeHelpers.GetUninitializedObject(type))));
    }

    sealed class ScriptedHooks : IHooks
    {
        public bool Exist { get; set; } = true;

        public List<string> Told { get; } = [];

        public Refusal? Objection { get; set; }

        public TaskCompletionSource? Holds { get; set; }

        public async Task BeforeAsync(HookedChange change, CancellationToken stop)
        {
            Told.Add($"before {change.Verb} {change.Alias} {change.Path}");
            await (Holds?.Task ?? Task.CompletedTask);
            if (Objection is not null)
            {
                throw Objection;
            }
        }

        public Task AfterAsync(HookedChange change)
        {
            Told.Add($"after {change.Verb} {change.Alias} {change.Path}");
            return Task.CompletedTask;
        }
    }

    sealed class ScriptedLook : IStoragePool
    {
        public int Asked { get; private set; }

        public Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default)
        {
            Asked++;
            object reply = request is GetVolumeRequest ? Volume : new DomainReply("d", "", "", 0, 0, 0, 0, 0, 0, 0, 0, 0, false, 0, true, null!);
            return Task.FromResult((TReply)reply);
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
