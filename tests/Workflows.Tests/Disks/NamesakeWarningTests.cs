namespace OvirtSpm.Workflows.Tests.Disks;

public sealed class NamesakeWarningTests
{
    [Fact]
    public async Task The_API_creates_a_disk_whose_name_another_domain_has_and_warns_of_it()
    {
        await using TestNode first = await TestNode.StartAsync(1), second = await TestNode.StartAsync(2);
        var command = new TestCommand(first, second);
        first.Domains = second.Domains = command.Context.Domains;

        Assert.Empty(await CreateAsync(first));
        Assert.Contains("domain 'd1' also has a disk named 'db'", Assert.Single(await CreateAsync(second)));

        async Task<IReadOnlyList<string>> CreateAsync(TestNode node)
        {
            await using var client = command.Connect(node.Url);
            return (await client.BeginAsync(new CreateDiskRequest("db", 1 << 20))).Details?.Notes ?? [];
        }
    }
}
