using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Api.Tests;

/// <summary>Each thing that a pool can be asked is one record, from the client to its handler.</summary>
public sealed class PoolRequestTests
{
    const string Id = "3.0f8fad5bd9cb469fa16570867728950e.17", Odd = "büro/2 %2F 50%?#";

    static readonly NewLayer layer = new(Guid.Parse("11111111-0000-0000-0000-000000000001"), Guid.Parse("11111111-0000-0000-0000-000000000002"), 1L << 40);

    /// <summary>One of each kind at least, with every field set and a name that has to be escaped.</summary>
    static readonly IPoolRequest[] samples =
    [
        new ListVolumesRequest(), new GetVolumeRequest(Odd), new CheckVolumeRequest(Odd), new MeasureVolumeRequest(Odd), new JournalRequest(),
        new EventsRequest(), new EventsRequest(17, new DateTimeOffset(2026, 1, 31, 8, 0, 0, 5, TimeSpan.Zero), Odd, 3),
        new CreateVolumeRequest("11111111-0000-0000-0000-000000000001", "i", 4096, "raw", Odd, true, Id, "p", null),
        new ExtendVolumeRequest(1L << 40, 3, 4, 5, Id, ["a", "b"], true) { Volume = Odd },
        new DeleteVolumeRequest(Odd, Id, Wipe: true, Discard: true, WithSnapshots: true), new DeleteVolumeRequest(Odd),
        new RefreshVolumeRequest(1L << 41) { Volume = Odd },
        new VolumeChange.Reduce { Volume = Odd }, new VolumeChange.Resize(1L << 41) { Volume = Odd, ExpectedGeneration = 7 },
        new VolumeChange.MakeTemplate { Volume = Odd },
        new VolumeChange.Rename("x") { Volume = Odd }, new VolumeChange.Merge { Volume = Odd, Request = Id },
        new VolumeChange.Collapse { Volume = Odd, Request = Id },
        new ReplicaRequest("http://there", Odd, Id),
        new VolumeChange.Set("d", "illegal", true) { Volume = Odd }, new ArrivalRequest("http://there", Odd, Id, $"spm1.{new string('A', 43)}.1.{new string('A', 43)}"), new SpaceRequest(300, 5, 1024, 80),
        new GuardRequest(null), new GuardRequest(true), new AddDeviceRequest("/dev/x"), new GarbageRequest(false), new GarbageRequest(true),
        new FenceHostRequest(Force: true) { Host = Odd }, new ForgetHostRequest(Odd), new TrimRequest(1, 80),
        new ResizeDevicesRequest(), new DrainDeviceRequest(Odd, true), new RemoveDeviceRequest(Odd), new DeviceViewRequest("pv", Odd),
        new VolumeChange.Pull(Odd) { Volume = Odd }, new VolumeChange.Protect(false) { Volume = Odd }, new DeleteLeaseRequest("a.b"),
        new GuestVolumeRequest(layer.Volume, layer.Disk, Odd), new RememberRequest(Id, layer.Disk, layer.Volume),
        new ForgetTemplateRequest(Odd, Id),
        new GetDomainRequest(), new CheckDomainRequest(), new ListLeasesRequest(), new ShowLeasesRequest(), new CreateLeaseRequest("a.b", Id), new RebuildLeasesRequest(),
        new ListGrantsRequest(), new AuthorityRequest(), new AddGrantRequest(Odd, "viewer", new string('A', 64), new DateTimeOffset(2027, 1, 31, 8, 0, 0, TimeSpan.Zero), "anybody"),
        new RemoveGrantRequest(Odd), new RemoveGrantRequest(Odd, "mover"),
        new AddTemplateRequest(Odd, "nbd://h/x", "raw", "a", true), new FetchTemplateRequest(Odd, Id), new ForgetTemplateRequest(Odd),
        new ListSnapshotsRequest(Odd), new VolumeChange.CreateSnapshot(Odd, ["b"]) { Volume = Odd },
        new VolumeChange.Revert(Odd) { Volume = Odd }, new VolumeChange.DeleteSnapshot(Odd) { Volume = Odd },
        new LiveStep.Overlays(Odd, [layer]) { Task = "2-9f3c51d07be2a644" }, new LiveStep.Scratch([layer]), new LiveStep.Arrival(layer.Volume, layer.Disk, 4096, "cow", Odd),
        new LiveStep.Departure(layer.Disk), new LiveStep.Join(layer.Disk, true, true), new LiveStep.Enlarge(layer.Disk, 1L << 41), new LiveStep.End(LiveEnding.GivenUp),
    ];

    static IEnumerable<Type> Kinds => typeof(IPoolRequest).Assembly.GetTypes().Where(type => type is { IsClass: true, IsAbstract: false } && type.IsAssignableTo(typeof(IPoolRequest)));

    [Fact]
    public async Task Every_request_arrives_over_HTTP_as_it_was_sent()
    {
        Assert.Equal(Kinds.OrderBy(kind => kind.Name), samples.Select(sample => sample.GetType()).Distinct().OrderBy(kind => kind.Name));
        var node = new ScriptedNode();
        await using var served = await ServedNode.StartAsync(node);
        await using var client = new NodeClient(served.Url);
        foreach (var sample in samples)
        {
            await Record.ExceptionAsync(() => sample.AskAsync(client));
            Assert.Equal(WireText(sample), WireText(node.Asked[^1]));
            Assert.Equal(sample.GetType(), node.Asked[^1].GetType());
        }
        Assert.Equal(samples.Length, node.Asked.Count);
    }

    /// An arrival needs a node of the other pool, so the SPM's node answers it. Templates by address are for a host's own disk.
    [Fact]
    public async Task A_pool_on_a_volume_group_answers_every_request()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        await using var served = await ServedPool.StartAsync(term);
        Assert.DoesNotContain(Kinds, kind => !kind.IsAssignableTo(typeof(ArrivalRequest))
            && !kind.IsAssignableTo(typeof(ILocalRequest)) && !served.Pool.Answered.Any(kind.IsAssignableTo));
    }

    static string WireText(IPoolRequest request) => System.Text.Json.JsonSerializer.Serialize(request, request.GetType(), WireJson.Options);
}
