using OvirtSpm.Api.Client;
using OvirtSpm.Api.Http;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Grants;
using OvirtSpm.Linux;
using OvirtSpm.Node.Auth;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Copies;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Api.Tests;

/// <summary>What a mover's grant lets another pool do to a source pool in memory.</summary>
public sealed class MoverTests : IAsyncLifetime
{
    static readonly string secret = new('A', 64);

    readonly ScriptedCallers callers = new() { Caller = new(Role.Mover, "'move-1', through host id 2", HasToken: true) };
    ServedPool pool = null!;
    TestTerm target = null!;
    Func<ChannelRequest, ISharedMemory?> openMemory = SharedMemory.TryOpen;

    static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        (var source, target) = await MovePools.StartAsync();
        pool = await ServedPool.StartAsync(source, options: new(callers) { OpenMemory = address => openMemory(address) });
        using var authority = Authority.Create(source.Domain.Superblock.Pool);
        await new GrantChanges(source.Domain, source.Term.Fence, TimeProvider.System).SetAuthorityAsync(authority.Certificate, null);
        await AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 20, "cow", "other"));
    }

    public ValueTask DisposeAsync() => pool.DisposeAsync();

    [Theory]
    [InlineData("disk")]
    [InlineData(null)]
    public async Task A_grant_moves_the_volume_that_it_names_or_else_the_first_one_and_no_other(string? volume)
    {
        await AskAsync(new AddGrantRequest("move-1", "mover", secret) { Volume = volume });
        await using var source = await RemoteMoveSource.OpenAsync(pool.Url, pool.Ids, TimeProvider.System);
        await new VolumeMove(source, target.Arriving).RunAsync("disk", new Progress<double>(), Stop);
        Assert.Equal((false, true), (MovePools.Find(pool.Term) is not null, MovePools.Find(target) is not null));
        var refused = await Assert.ThrowsAsync<Refusal>(() => source.DepartAsync("other", _ => Task.CompletedTask));
        Assert.Equal(RefusalCode.Denied, refused.Code);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_data_goes_through_shared_memory_only_if_both_are_on_one_machine(bool isOnThisMachine)
    {
        openMemory = isOnThisMachine ? SharedMemory.TryOpen : _ => null;
        await AskAsync(new AddGrantRequest("move-1", "mover", secret));
        await using var source = await RemoteMoveSource.OpenAsync(pool.Url, pool.Ids, TimeProvider.System);
        source.CreateMemory = SharedMemory.TryCreate;
        await source.LendAsync("disk", async chain =>
        {
            Assert.Equal(isOnThisMachine, !chain.Buffers.IsEmpty);
            var (overHttp, other) = (new byte[8192], isOnThisMachine ? chain.Buffers.Slice(4096, 8192) : new byte[8192]);
            await chain.ReadAsync(chain.Volumes[0].Uuid, 4096, overHttp);
            other.Span.Fill(0xEE);
            await chain.ReadAsync(chain.Volumes[0].Uuid, 4096, other);
            Assert.Equal(overHttp, other.ToArray());
        });

        await new VolumeMove(source, target.Arriving).RunAsync("disk", new Progress<double>(), Stop);

        await MovePools.CheckContentAsync(target, "after the move");
    }

    [Theory]
    [InlineData("0-4095", -4096)]
    [InlineData("0-8191", CopyPipeline.LargeBufferBytes - 4096)]
    [InlineData("1-4096", 0)]
    [InlineData("z0-4095", 0)]
    public async Task A_read_that_does_not_suit_the_shared_memory_is_refused(string range, int offset)
    {
        await AskAsync(new AddGrantRequest("move-1", "mover", secret));
        await using var client = new NodeClient(pool.Url);
        var id = pool.Ids.Next();
        var volume = (await client.BeginDepartureAsync(new("disk", TestDomain.Uuid, id))).Volumes[0].Volume;
        using var memory = SharedMemory.TryCreate()!;
        Assert.True((await client.ShareMemoryAsync(id, memory.Address)).IsShared);
        Assert.False((await client.ShareMemoryAsync(id, memory.Address)).IsShared);

        var refused = await Assert.ThrowsAsync<Refusal>(() => client.FillMemoryAsync(id, volume, RangeList.Parse(range, 8192)[0], offset));

        Assert.Equal(RefusalCode.Invalid, refused.Code);
        await client.EndTaskAsync(id);
    }

    [Theory]
    [InlineData("other")]
    [InlineData("gone")]
    public async Task A_grant_for_another_volume_is_refused(string volume)
    {
        await AskAsync(new AddGrantRequest("move-1", "mover", secret) { Volume = volume });
        await using var client = new NodeClient(pool.Url);
        var refused = await Assert.ThrowsAsync<Refusal>(() => client.BeginDepartureAsync(new("disk", TestDomain.Uuid, pool.Ids.Next())));
        Assert.Equal(RefusalCode.Denied, refused.Code);
    }

    [Fact]
    public async Task A_move_cannot_be_finished_until_every_layer_was_read()
    {
        await AskAsync(new AddGrantRequest("move-1", "mover", secret));
        await using var client = new NodeClient(pool.Url);
        var id = pool.Ids.Next();
        foreach (var layer in (await client.BeginDepartureAsync(new("disk", TestDomain.Uuid, id))).Volumes)
        {
            await client.GetAsync(id, layer.Volume, 0, new byte[4096]);
        }
        var refused = await Assert.ThrowsAsync<Refusal>(() => client.FinishTransferAsync(id));
        Assert.Contains("have not been read", refused.Message, StringComparison.Ordinal);
        await client.EndTaskAsync(id);
        Assert.Equal(("cancelled", true), (pool.Tasks.Find(id)!.State, MovePools.Find(pool.Term)!.IsUsable));
    }

    [Fact]
    public async Task A_departure_is_joined_neither_by_another_request_with_its_id_nor_by_a_new_grant_with_its_name()
    {
        await AskAsync(new AddGrantRequest("move-1", "mover", secret));
        await using var client = new NodeClient(pool.Url);
        var asked = new DepartureRequest("disk", TestDomain.Uuid, pool.Ids.Next());
        var layer = (await client.BeginDepartureAsync(asked)).Volumes[0];

        Assert.Equal(asked.Request, (await client.BeginDepartureAsync(asked)).Transfer);
        var copy = await Assert.ThrowsAsync<Refusal>(() => client.BeginDepartureAsync(asked with { Stays = true }));
        pool.Transfers.Disown("move-1");
        var read = await Assert.ThrowsAsync<Refusal>(() => client.GetAsync(asked.Request!, layer.Volume, 0, new byte[4096]));

        Assert.Equal((RefusalCode.Invalid, RefusalCode.Denied), (copy.Code, read.Code));
    }

    [Theory]
    [InlineData("viewer,metrics")]
    [InlineData(" 1")]
    [InlineData("")]
    public void A_role_is_one_name(string word) => Assert.Throws<Refusal>(() => GrantList.RoleOf(word));

    [Fact]
    public async Task A_grant_ends_with_the_access_of_its_creator()
    {
        var ends = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeSeconds());
        await AskAsync(new AddGrantRequest("Ann", "operator", secret, ends));
        var given = await AskAsync(new AddGrantRequest("move-1", "mover", secret, ends.AddDays(1), By: "'Ann', through host id 2"));
        Assert.Equal(ends, given.Ends);
        await AskAsync(new AddGrantRequest("move-2", "mover", secret, By: "'Ann's friend'"));
        await AskAsync(new RemoveGrantRequest("Ann"));
        Assert.Equal(["move-2"], (await GrantList.ReadAsync(pool.Term.Domain)).Grants.Select(grant => grant.Name));
        // A host's cache still accepts her token for a moment.
        var late = await Assert.ThrowsAsync<Refusal>(() => AskAsync(new AddGrantRequest("move-3", "mover", secret, By: "'Ann'")));
        Assert.Equal(RefusalCode.Denied, late.Code);
    }

    Task<T> AskAsync<T>(IPoolRequest<T> request) => pool.Pool.AskAsync(request, stop: Stop);
}
