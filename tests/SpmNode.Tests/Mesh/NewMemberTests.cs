using OvirtSpm.Api.Client;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Node.Mesh;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Mesh;

/// <summary>A host that has just joined sends its first request over TLS to an SPM that does not know its key yet.</summary>
public sealed class NewMemberTests : IAsyncLifetime
{
    readonly DirectoryInfo state = Directory.CreateTempSubdirectory("spm-keys-");
    readonly ManualClock clock = new();
    readonly ScriptedNode node = new();
    MemoryLun lun = null!;
    Host spm = null!, joiner = null!;
    ServedNode served = null!;

    public async ValueTask InitializeAsync()
    {
        lun = await TestDomain.LunAsync();
        var listener = NodeHost.Listen("127.0.0.1:0");
        spm = await JoinAsync(lun, 1, $"http://{listener.LocalEndPoint}");
        served = await ServedNode.StartAsync(node, new ApiServerOptions(members: spm.Keys), listener);
        await spm.PublishAsync();
        joiner = await JoinAsync(lun.OpenAgain(), 2, "http://127.0.0.1:1");
    }

    public async ValueTask DisposeAsync()
    {
        await served.DisposeAsync();
        state.Delete(recursive: true);
    }

    [Fact]
    public async Task It_is_served_although_the_SPM_has_just_read_the_keys()
    {
        await joiner.Directory.DiscoverAsync("127.0.0.1", new Uri(served.Url).Port);
        Assert.Null(await spm.Keys.FindAsync(joiner.Key.Certificate));
        await joiner.PublishAsync();

        Assert.Equal(2, await spm.Keys.FindAsync(joiner.Key.Certificate));
        await ExtendAsync();
    }

    [Fact]
    public async Task The_SPM_can_call_it_back_at_once()
    {
        await joiner.PublishAsync();
        Assert.Equal(2, await spm.Keys.FindAsync(joiner.Key.Certificate));

        await spm.Keys.DiscoverAsync("127.0.0.1", 1);

        Assert.True(spm.Keys.IsAt("127.0.0.1", 1, joiner.Key.Certificate));
    }

    [Fact]
    public async Task A_request_for_a_host_that_is_acquiring_its_id_again_is_refused_as_unavailable()
    {
        const string Url = "http://192.0.2.3:7400";
        var before = await JoinAsync(lun.OpenAgain(), 3, Url);
        await before.PublishAsync();
        await joiner.Keys.DiscoverAsync("192.0.2.3", 7400);
        // The keeper alone writes no records, like a node during the wait of its join.
        await before.Member.Keeper!.LeaveAsync();
        await clock.DriveAsync(before.Member.Keeper.JoinAsync(CancellationToken.None).AsTask());
        _ = joiner.Member.Keeper!.RunAsync(CancellationToken.None);
        await clock.PassAsync(joiner.Member, TimeSpan.FromSeconds(3));
        using var forwarder = new Forwarder(joiner.Keys, () => throw new NotSupportedException());

        var refused = await Assert.ThrowsAsync<Refusal>(() => forwarder.WaitForKeyAsync(Url, Caller.Anonymous, followsRedirects: false));

        Assert.Equal(RefusalCode.Unavailable, refused.Code);
    }

    [Fact]
    public async Task It_is_served_although_a_read_that_missed_its_key_is_still_running()
    {
        var (storage, reads) = (new TaskCompletionSource(), 0);
        // Of the two copies of the records, the second read is the one that hangs: both have missed the key then.
        lun.BeforeRead = _ => lun.Reads = Interlocked.Increment(ref reads) == 2 ? storage.Task : Task.CompletedTask;
        var stale = spm.Keys.FindAsync(NodeKey.Open(Path.Combine(state.FullName, "stranger"), Guid.Empty).Certificate);
        await AsyncWait.UntilAsync(() => lun.Reads == storage.Task);
        await joiner.PublishAsync();

        var finding = spm.Keys.FindAsync(joiner.Key.Certificate);
        storage.SetResult();

        Assert.Null(await stale);
        Assert.Equal(2, await finding);
        await ExtendAsync();
    }

    [Fact]
    public async Task Its_request_waits_until_its_own_key_is_on_the_LUN()
    {
        var announced = joiner.Keys.AnnouncedAsync();
        var extending = ExtendAsync();
        Assert.False(announced.IsCompleted);
        Assert.Null(await spm.Keys.FindAsync(joiner.Key.Certificate));
        Assert.Null(await spm.Keys.FindAsync(joiner.Key.Certificate));

        await joiner.PublishAsync();

        await extending;
        Assert.True(joiner.Keys.AnnouncedAsync().IsCompleted);
    }

    [Fact]
    public async Task Lookups_of_an_unknown_key_share_their_reads()
    {
        var (storage, reads) = (new TaskCompletionSource(), 0);
        (lun.Reads, lun.BeforeRead) = (storage.Task, _ => Interlocked.Increment(ref reads));
        var lookups = Enumerable.Range(0, 1000).Select(_ => spm.Directory.HostOfAsync("unknown").AsTask()).ToList();
        storage.SetResult();

        Assert.All(await Task.WhenAll(lookups), host => Assert.Null(host));
        // The first lookup's and one for all that came later, each of two copies.
        Assert.InRange(reads, 2, 4);
    }

    [Fact]
    public async Task A_lookup_ends_after_five_seconds_when_the_storage_does_not_answer()
    {
        var storage = new TaskCompletionSource();
        lun.Reads = storage.Task;
        var lookup = spm.Directory.HostOfAsync("unknown").AsTask();
        Assert.False(lookup.IsCompleted);

        clock.Pass(TimeSpan.FromSeconds(5));

        Assert.Null(await lookup.WaitAsync(Hang.Limit));
        Assert.True(spm.Directory.IsLookupLate);
        storage.SetResult();
    }

    [Fact]
    public async Task R38_only_the_fence_probe_recognizes_a_host_whose_id_has_expired()
    {
        await joiner.PublishAsync();
        await joiner.Directory.RefreshAsync();
        var port = new Uri(served.Url).Port;
        Assert.True(joiner.Keys.IsAt("127.0.0.1", port, spm.Key.Certificate));

        // Only the joiner renews its host id.
        _ = joiner.Member.Keeper!.RunAsync(CancellationToken.None);
        await clock.PassAsync(joiner.Member, TimeSpan.FromSeconds(90));

        Assert.False(joiner.Keys.IsAt("127.0.0.1", port, spm.Key.Certificate));
        Assert.True(joiner.Keys.WithExpired.IsAt("127.0.0.1", port, spm.Key.Certificate));
        Assert.True(joiner.Keys.WithExpired.SpeaksTls("127.0.0.1", port));
        Assert.False(joiner.Keys.WithExpired.IsAt("127.0.0.1", port, joiner.Key.Certificate));
    }

    [Fact]
    public void A_host_that_has_published_no_key_yet_is_said_to_be_joining() => Assert.Contains(
        "it is still joining", MemberConnection.WhyNoKey(spm.Keys, new System.Net.DnsEndPoint("127.0.0.1", 1)), StringComparison.Ordinal);

    async Task ExtendAsync()
    {
        await using var transport = new HttpClusterTransport(Hang.Limit, members: joiner.Keys);
        await transport.ExtendAsync(served.Url, new(1, 1, 1, 1) { Volume = "v" }, default);
        Assert.Single(node.Extends);
    }

    async Task<Host> JoinAsync(MemoryLun opening, int id, string url)
    {
        var (domain, machine) = (await PoolDomain.OpenAsync(opening), TestDomain.ThisMachine);
        var identity = new HostIdentity(id, $"h{id}", $"/{id}", machine.MachineId, machine.BootId, url, "test");
        var member = await clock.JoinAsync(domain, identity);
        var directory = new MemberDirectory(domain, member, () => null, clock);
        var key = NodeKey.Open($"{state.FullName}/{id}", Guid.Empty);
        return new Host(directory, key, new MemberKeys(key, directory, (_, _) => { }), member);
    }

    sealed record Host(MemberDirectory Directory, NodeKey Key, MemberKeys Keys, Membership Member)
    {
        public Task PublishAsync() => Directory.PublishAsync(Key.Hash, "", 0, 0);
    }
}
