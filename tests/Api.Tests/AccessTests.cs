using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using OvirtSpm.Api.Http;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests;

public sealed class AccessTests
{
    readonly ScriptedCallers callers = new();

    [Fact]
    public async Task A_method_in_small_letters_is_the_same_method()
    {
        callers.Caller = new Caller(Role.Viewer, "somebody");
        await using var served = await ServedNode.StartAsync(new ScriptedNode(), new(callers));
        using var http = new HttpClient { BaseAddress = new Uri(served.Url) };
        using var request = new HttpRequestMessage(new HttpMethod("get"), "/v1/volumes");
        using var response = await http.SendAsync(request);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
    }

    [Theory]
    [InlineData(Role.Admin, "Viewer ann token")]
    [InlineData(Role.Viewer, "Admin root user")]
    public async Task Acting_for_a_user_lowers_a_role_but_never_raises_it(object role, string user)
    {
        callers.Caller = new Caller((Role)role, "somebody");
        await using var served = await ServedNode.StartAsync(new ScriptedNode(), new(callers));
        using var http = new HttpClient { BaseAddress = new Uri(served.Url) };
        await http.GetStringAsync("/v1/volumes");
        http.DefaultRequestHeaders.Add(Access.OnBehalfHeader, user);
        using var response = await http.DeleteAsync("/v1/volumes/db");
        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
    }

    [Theory]
    [InlineData(Role.None, 200, 401, 401, 401, 401)]
    [InlineData(Role.Viewer, 200, 200, 403, 403, 403)]
    [InlineData(Role.Operator, 200, 200, 200, 403, 403)]
    [InlineData(Role.Member, 200, 200, 200, 200, 403)]
    [InlineData(Role.Admin, 200, 200, 200, 200, 200)]
    public async Task A_role_may_do_what_those_below_it_may(object role, int metrics, int volumes, int activate, int notice, int collect)
    {
        callers.Caller = new Caller((Role)role, "somebody");
        await using var served = await ServedNode.StartAsync(new ScriptedNode(), new(callers));
        using var http = new HttpClient { BaseAddress = new Uri(served.Url) };
        var got = new List<int>();
        foreach (var (method, path, body) in new[]
        {
            (HttpMethod.Get, "/metrics", null), (HttpMethod.Get, "/v1/volumes", null), (HttpMethod.Post, "/v1/volumes/x/activate", null),
            (HttpMethod.Post, "/v1/handover/notice", JsonContent.Create(new HandOverNotice(HandOverStage.Prepare, 1, 1, 2), options: WireJson.Options)), (HttpMethod.Post, "/v1/garbage/collect", (HttpContent?)null),
        })
        {
            using var request = new HttpRequestMessage(method, path) { Content = body };
            using var response = await http.SendAsync(request);
            got.Add(response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden ? (int)response.StatusCode : 200);
        }
        Assert.Equal([metrics, volumes, activate, notice, collect], got);
    }

    [Fact]
    public async Task Who_asks_is_found_out_once_a_connection_and_only_when_a_route_wants_to_know()
    {
        callers.Caller = new Caller(Role.Viewer, "somebody");
        await using var served = await ServedNode.StartAsync(new ScriptedNode(), new(callers));
        using var http = new HttpClient { BaseAddress = new Uri(served.Url) };
        await http.GetStringAsync("/metrics");
        Assert.Equal(0, callers.Asked);
        await http.GetStringAsync("/v1/volumes");
        await http.GetStringAsync("/v1/volumes");
        Assert.Equal(1, callers.Asked);
    }

    /// The table of connections may lack a line for a moment: that must not count for the rest of the connection.
    [Fact]
    public async Task Somebody_who_cannot_be_seen_is_refused_with_the_reason_and_looked_for_again()
    {
        await using var served = await ServedNode.StartAsync(new ScriptedNode(), new(callers));
        using var http = new HttpClient { BaseAddress = new Uri(served.Url) };
        using (var response = await http.GetAsync("/v1/volumes"))
        {
            Assert.Equal(HttpStatusCode.Unauthorized, response.StatusCode);
            Assert.Contains("--loopback open", (await response.Content.ReadFromJsonAsync<ErrorReply>(WireJson.Options))!.Error, StringComparison.Ordinal);
        }
        callers.Caller = new Caller(Role.Admin, "root");
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/v1/volumes")).StatusCode);
    }
}
