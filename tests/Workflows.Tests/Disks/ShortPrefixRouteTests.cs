using System.Text;

namespace OvirtSpm.Workflows.Tests.Disks;

public sealed class ShortPrefixRouteTests
{
    [Fact]
    public async Task A_short_prefix_gets_a_warning_for_reads_and_copies_and_is_refused_for_changes()
    {
        await using var node = await TestNode.StartAsync();
        using var http = new HttpClient();
        await node.AskAsync(new CreateVolumeRequest("06c3fe16-0000-4000-8000-000000000000", null, 8 << 20, "cow", "db"));

        await ExpectAsync(true, "GET", "disks/06c3fe");
        await ExpectAsync(true, "GET", "attachments/06c3fe");
        await ExpectAsync(true, "PUT", "attachments/06c3fe", """{"readOnly":true}""");
        await ExpectAsync(true, "DELETE", "attachments/06c3fe");
        await ExpectAsync(true, "POST", "volumes/06c3fe/activate?readOnly=true");
        await ExpectAsync(true, "POST", "volumes/06c3fe/deactivate");
        await ExpectAsync(true, "POST", "templates/06c3fe/fetch");
        await ExpectAsync(true, "POST", "disks/06c3fe/clones", """{"name":"copy"}""");
        await ExpectAsync(true, "POST", "volumes/06c3fe/downloads");
        await ExpectAsync(false, "PUT", "attachments/06c3fe");
        await ExpectAsync(false, "POST", "volumes/06c3fe/activate");
        await ExpectAsync(false, "POST", "volumes/06c3fe/deactivate?force=true");
        await ExpectAsync(false, "DELETE", "volumes/06c3fe");
        await ExpectAsync(false, "DELETE", "disks/06C3FE1");
        await ExpectAsync(false, "POST", "volumes", $$"""{"volume":"{{Guid.NewGuid()}}","format":"cow","parent":"06c3fe"}""");
        await ExpectAsync(false, "POST", "uploads",
            $$$"""{"sizeBytes":1,"volume":{"volume":"{{{Guid.NewGuid()}}}","format":"cow","replaces":"06c3fe"}}""");
        await ExpectAsync(false, "POST", "libvirt/disks", """{"domain":"web","disk":"06c3fe"}""");
        await ExpectAsync(false, "POST", "libvirt/removals", """{"domain":"web","disk":"06c3fe"}""");
        await ExpectAsync(false, "POST", "libvirt/imports", """{"domain":"web","step":"define","volumes":{"vda":"06c3fe"}}""");
        await ExpectAsync(false, "POST", "libvirt/moves", """{"disk":"06c3fe"}""");

        async Task ExpectAsync(bool isAccepted, string method, string route, string body = "{}")
        {
            using var request = new HttpRequestMessage(new HttpMethod(method), $"{node.Url}/v1/{route}");
            request.Content = new StringContent(body, Encoding.UTF8, "application/json");
            using var reply = await http.SendAsync(request, TestContext.Current.CancellationToken);
            var text = await reply.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
            var isRefused = text.Contains("refuses short prefixes", StringComparison.Ordinal);
            Assert.True(isRefused != isAccepted && reply.Headers.Contains("Spm-Warning") == isAccepted, $"{method} {route}: {text}");
        }
    }
}
