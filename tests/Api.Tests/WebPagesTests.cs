using System.Net;
using System.Net.Http.Json;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests;

/// Browsers send what any page tells them to send, to nodes on this host, too.
public sealed class WebPagesTests : IAsyncLifetime
{
    readonly ScriptedNode node = new();
    readonly HttpClient http = new();
    ServedNode served = null!;

    public async ValueTask InitializeAsync()
    {
        served = await ServedNode.StartAsync(node, new(names: ["host1", "spm.example.org"]));
        http.BaseAddress = new Uri(served.Url);
    }

    public async ValueTask DisposeAsync()
    {
        http.Dispose();
        await served.DisposeAsync();
    }

    [Theory]
    [InlineData("Origin", "http://page.example")]
    [InlineData("Origin", "http://127.0.0.1")]
    [InlineData("Origin", "null")]
    [InlineData("Sec-Fetch-Site", "cross-site")]
    [InlineData("Sec-Fetch-Site", "same-site")]
    public async Task What_a_page_of_another_site_sends_changes_nothing(string header, string value)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v1/volumes/x/activate") { Headers = { { header, value } } };
        using var response = await http.SendAsync(request);
        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
        Assert.Equal("Denied", (await response.Content.ReadFromJsonAsync<ErrorReply>(WireJson.Options))!.Code);
    }

    [Fact]
    public async Task Pages_of_the_node_itself_and_typed_addresses_are_answered()
    {
        foreach (var (header, value) in new[] { ("Origin", served.Url), ("Sec-Fetch-Site", "same-origin"), ("Sec-Fetch-Site", "none") })
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, "/v1/volumes/x/activate") { Headers = { { header, value } } };
            using var response = await http.SendAsync(request);
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        }
    }

    /// From a dashboard or a mail.
    [Theory]
    [InlineData("/", "document", HttpStatusCode.OK)]
    [InlineData("/", "iframe", HttpStatusCode.Forbidden)]
    [InlineData("/v1/volumes", "document", HttpStatusCode.Forbidden)]
    public async Task A_link_of_another_site_leads_to_the_page_and_to_nothing_else(string path, string into, HttpStatusCode status)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, path) { Headers = { { "Sec-Fetch-Site", "cross-site" }, { "Sec-Fetch-Mode", "navigate" }, { "Sec-Fetch-Dest", into } } };
        using var response = await http.SendAsync(request);
        Assert.Equal(status, response.StatusCode);
    }

    /// An attacker's name may lead to this node: to the browser, his page is then one of ours.
    [Theory]
    [InlineData("page.example", 421)]
    [InlineData("host1.page.example:7400", 421)]
    [InlineData("host1", 200)]
    [InlineData("HOST1:7400", 200)]
    [InlineData("spm.example.org.", 200)]
    [InlineData("localhost:7400", 200)]
    [InlineData("192.0.2.1:7400", 200)]
    [InlineData("[::1]:7400", 200)]
    public async Task A_name_that_is_not_the_nodes_own_is_refused(string host, int status)
    {
        Assert.Equal(status, await StatusAsync("/v1/volumes", host));
        Assert.Equal(200, await StatusAsync("/metrics", host));
        // What people call the node in their own files is no business of curl's and ours.
        Assert.Equal(200, await StatusAsync("/v1/volumes", host, isBrowser: false));
    }

    async Task<int> StatusAsync(string path, string host, bool isBrowser = true)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, path) { Headers = { Host = host } };
        if (isBrowser)
        {
            request.Headers.AcceptEncoding.ParseAdd("gzip, deflate");
        }
        using var response = await http.SendAsync(request);
        return (int)response.StatusCode;
    }
}
