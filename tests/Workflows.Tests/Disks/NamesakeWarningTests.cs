using System.Net;
using System.Net.Http.Json;
using OvirtSpm.Api.Http;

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

    [Theory]
    [InlineData("disks", 1 << 20)]
    [InlineData("disks/web/clones", null)]
    public async Task A_name_of_another_domain_is_refused_if_the_gateway_has_chosen_the_domain(string route, int? sizeBytes)
    {
        await using TestNode first = await TestNode.StartAsync(1), second = await TestNode.StartAsync(2);
        first.Domains = second.Domains = new TestCommand(first, second).Context.Domains;
        await first.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 20, "cow", "web"));
        await second.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 20, "cow", "db"));
        using var http = new HttpClient { DefaultRequestHeaders = { { DomainPath.ImpliedHeader, "true" } } };

        using var reply = await http.PostAsJsonAsync(
            $"{first.Url}/v1/{route}", new { Name = "db", SizeBytes = sizeBytes }, TestContext.Current.CancellationToken);

        Assert.Equal(HttpStatusCode.Conflict, reply.StatusCode);
        Assert.Equal("web", Assert.Single(await first.AskAsync(new ListVolumesRequest())).Alias);
    }
}
