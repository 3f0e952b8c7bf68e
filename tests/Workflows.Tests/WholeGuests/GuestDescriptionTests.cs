using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Tests.Backups;
using OvirtSpm.Workflows.WholeGuests;

namespace OvirtSpm.Workflows.Tests.WholeGuests;

public sealed class GuestDescriptionTests : TwoDomainGuest
{
    [Fact]
    public async Task The_description_of_a_guest_needs_no_more_requests_among_many()
    {
        var few = await CountRequestsAsync();
        for (var number = 0; number < 20; number++)
        {
            await World.AddGuestAsync($"other{number}", number % 2);
        }

        Assert.Equal(few, await CountRequestsAsync());
    }

    [Fact]
    public async Task The_description_of_a_guest_asks_each_domain_only_for_that_guests_verdict()
    {
        await World.AddGuestAsync("other", 0);
        System.Collections.Concurrent.ConcurrentQueue<string> asked = [];
        var command = new TestCommand(World.Nodes) { BeforeStep = request => Task.Run(() => asked.Enqueue(request)) };
        await using var node = command.Connect(World.Nodes[0].Url);

        await (await DescribeAsync(command)).InfoAsync();

        Assert.Equal(2, asked.Count(request => request.StartsWith("GET /v1/definitions?all=true&name=vm ", StringComparison.Ordinal)));
        Assert.Equal("vm", Assert.Single(await node.VerdictsAsync("vm")).Name);
    }

    [Fact]
    public async Task The_limit_for_other_domains_does_not_apply_to_the_nodes_own()
    {
        World.Nodes[0].BeforeRead = request => Task.Delay(request is ListVolumesRequest ? 100 : 0);

        var pool = await PoolDisks.ReadAsync(InNode(new TestCommand(World.Nodes).Context), timeout: TimeSpan.FromMilliseconds(4));

        Assert.Contains(pool.All, disk => disk.Name == "vm-0");
    }

    [Fact]
    public async Task A_host_finds_the_guests_of_a_disk_on_a_LUN_with_one_list_of_the_volumes()
    {
        var top = await World.Nodes[0].AskAsync(new GetVolumeRequest("vm-0"));
        List<IPoolRequest> reads = [];
        World.Nodes[0].BeforeRead = request => Task.Run(() => reads.Add(request));

        var disk = await DiskCatalog.OwnSummaryAsync(World.Nodes[0], top.Volume);

        Assert.Equal("vm-0", disk.Name);
        Assert.IsType<ListVolumesRequest>(Assert.Single(reads));
    }

    [Theory]
    [InlineData(1, GuestStates.Stopped)]
    [InlineData(2, GuestStates.Unknown)]
    public async Task A_guest_has_the_verdict_of_the_domain_that_lists_its_record(int domainsWithout, string state)
    {
        foreach (var node in World.Nodes.Take(domainsWithout))
        {
            node.Definitions = new ModelDefinitions(World, node) { HasNoRecords = true };
        }

        var info = await (await DescribeAsync(new(World.Nodes))).InfoAsync();

        Assert.Equal((state, state), (info.Guest.State, info.Guest.Verdict?.State));
    }

    [Theory]
    [InlineData(null, 0)]
    [InlineData(TestNode.Name, 1)]
    public async Task Only_the_hosts_that_have_defined_a_guest_without_a_host_are_asked_for_edits(string? definedOn, int requests)
    {
        var command = new TestCommand(World.Nodes);
        var record = new GuestRecordReply(Guest.Describe() with { Host = null }, [], [], IsDefinedHere: false)
        {
            DefinedOn = definedOn is null ? [] : [definedOn],
        };

        await command.RunAsync(context => new WholeGuest(InNode(context), record).SaveEditsAsync());

        Assert.Equal(requests, command.Sent.Count(request => request == "CALL SaveEdits"));
    }

    /// <remarks>A slow machine would add probes, which ask for the status.</remarks>
    async Task<int> CountRequestsAsync()
    {
        var command = new TestCommand(World.Nodes);
        var info = await (await DescribeAsync(command)).InfoAsync();
        Assert.Equal(["d1", "d2"], info.Drives.Select(drive => drive.Domain));
        return command.Sent.Count(request => !request.EndsWith("/status", StringComparison.Ordinal));
    }
}
