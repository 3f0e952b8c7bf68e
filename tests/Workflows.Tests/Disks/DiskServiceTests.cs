using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Tests.Disks;

public sealed class DiskServiceTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_late_repetition_of_a_change_of_protection_does_not_undo_the_next_one(bool on)
    {
        await using var node = await TestNode.StartAsync();
        await node.AddDiskAsync("db");
        using var client = new NodeClient(node.Url);
        await client.BeginAsync(new ProtectDiskRequest(!on) { Disk = "db" });
        var request = new ProtectDiskRequest(on) { Disk = "db", Request = DiskSteps.NewId() };
        await client.BeginAsync(request);
        await client.BeginAsync(new ProtectDiskRequest(!on) { Disk = "db" });

        Assert.Equal("done", (await client.BeginAsync(request)).State);

        Assert.Equal(!on, (await node.AskAsync(new GetVolumeRequest("db"))).Protected == true);
    }

    [Theory]
    [InlineData("resize")]
    [InlineData("create")]
    [InlineData("clone")]
    [InlineData("snapshot")]
    [InlineData("revert")]
    public async Task A_refused_request_can_be_corrected_under_its_id_which_is_then_spent(string kind)
    {
        await using var node = await TestNode.StartAsync();
        await node.AddDiskAsync("db");
        using var client = new NodeClient(node.Url);
        var (runner, id) = (new DiskRunner(new TestCommand().Context, client), DiskSteps.NewId());
        DiskRequest[] attempts = kind switch
        {
            "resize" => [new ResizeDiskRequest(1), new ResizeDiskRequest(16 << 20)],
            "create" => [new CreateDiskRequest("db", 8 << 20), new CreateDiskRequest("new", 8 << 20)],
            "clone" => [new CloneDiskRequest("db"), new CloneDiskRequest("new")],
            "snapshot" => [new SnapshotDiskRequest("monday"), new SnapshotDiskRequest("tuesday")],
            _ => [new RevertDiskRequest("sunday"), new RevertDiskRequest("monday")],
        };
        Task<TaskReply> SendAsync(DiskRequest request) => runner.SendAsync(request with { Disk = "db", Request = id });

        await Assert.ThrowsAsync<Refusal>(() => SendAsync(attempts[0]));
        Assert.Equal("done", (await SendAsync(attempts[1])).State);

        Assert.Contains("another request", (await Assert.ThrowsAsync<Refusal>(() => SendAsync(attempts[0]))).Message);
    }

    [Fact]
    public async Task The_advice_to_grow_an_active_raw_disk_by_a_snapshot_excludes_encrypted_disks()
    {
        await using var node = await TestNode.StartAsync();
        await node.AddDiskAsync("db");
        var active = await DiskCatalog.FindAsync(node, "db") with { Format = "raw", ActiveHosts = [new("host1", 1, ActiveHost.Write)] };
        node.Intercept = request => request is GetVolumeRequest ? active : null;
        using var client = new NodeClient(node.Url);
        var request = new ResizeDiskRequest(16 << 20) { Disk = "db", Request = DiskSteps.NewId() };

        var refusal = await Assert.ThrowsAsync<Refusal>(() => new DiskRunner(new TestCommand().Context, client).SendAsync(request));

        Assert.Matches("Stop its guest. If the disk does not use QEMU's own LUKS.*'spm disk snapshot db'", refusal.Message);
    }

    [Fact]
    public async Task The_id_of_a_disk_does_not_lead_to_another_that_has_it_as_its_name()
    {
        await using var node = await TestNode.StartAsync();
        await node.AddDiskAsync("db");
        await node.AddDiskAsync("other");
        var id = (await DiskCatalog.FindAsync(node, "db")).Disk!;
        await node.AskAsync(new VolumeChange.Rename(id) { Volume = "other" });

        Assert.Equal("db", (await DiskCatalog.FindAsync(node, id)).Alias);
    }

    [Fact]
    public async Task A_request_needs_a_name_that_is_free_only_in_its_own_domain()
    {
        await using var main = await TestNode.StartAsync();
        await using var staging = await TestNode.StartAsync();
        await main.AddDiskAsync("db");
        using var client = new NodeClient(staging.Url);
        var runner = new DiskRunner(new TestCommand(main, staging).Context, client);

        await runner.RunAsync(new CreateDiskRequest("db", 8 << 20));

        var duplicate = await Assert.ThrowsAsync<Refusal>(() => runner.RunAsync(new CreateDiskRequest("db", 8 << 20)));
        Assert.Contains("'spm volume create'", duplicate.Message);
    }

    [Fact]
    public async Task An_unknown_disk_is_reported_in_the_terms_of_disks()
    {
        await using var node = await TestNode.StartAsync();
        using var client = new NodeClient(node.Url);

        Assert.Contains("'spm disk list'", (await Assert.ThrowsAsync<Refusal>(() => DiskCatalog.FindAsync(client, "db"))).Message);
    }
}
