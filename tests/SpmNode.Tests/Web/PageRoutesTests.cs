using System.Net;
using OvirtSpm.Api.Tests;
using OvirtSpm.SpmNode.Tests.Auth;

namespace OvirtSpm.SpmNode.Tests.Web;

public sealed class PageRoutesTests
{
    static readonly TimeSpan Soon = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task The_page_is_for_everybody_and_takes_nothing_from_elsewhere()
    {
        await using var people = await TestPeople.StartAsync();
        using var http = Browser(people);
        using var start = await http.GetAsync("/");
        Assert.Equal("text/html", start.Content.Headers.ContentType?.MediaType);
        var html = await start.Content.ReadAsStringAsync();
        Assert.DoesNotContain("style=", html, StringComparison.Ordinal);
        foreach (var name in html.Split("\"/page/").Skip(1).Select(rest => rest.Split('"')[0]).Distinct())
        {
            using var file = await http.GetAsync($"/page/{name}");
            Assert.Equal(HttpStatusCode.OK, file.StatusCode);
            Assert.StartsWith("default-src 'self';", file.Headers.GetValues("Content-Security-Policy").Single(), StringComparison.Ordinal);
            Assert.Contains("frame-ancestors 'none'", file.Headers.GetValues("Content-Security-Policy").Single(), StringComparison.Ordinal);
            Assert.Equal("nosniff", file.Headers.GetValues("X-Content-Type-Options").Single());
            Assert.Equal("no-referrer", file.Headers.GetValues("Referrer-Policy").Single());
            using var again = new HttpRequestMessage(HttpMethod.Get, $"/page/{name}") { Headers = { IfNoneMatch = { file.Headers.ETag! } } };
            using var same = await http.SendAsync(again);
            Assert.Equal(HttpStatusCode.NotModified, same.StatusCode);
        }
        using var unknown = await http.GetAsync("/page/..%2Fspm.dll");
        Assert.Equal(HttpStatusCode.NotFound, unknown.StatusCode);
        using var data = await http.GetAsync("/v1/live");
        Assert.Equal(HttpStatusCode.Unauthorized, data.StatusCode);
    }

    [Fact]
    public async Task A_browser_keeps_a_token_that_is_worth_something_where_no_script_reads_it()
    {
        await using var people = await TestPeople.StartAsync();
        using var http = Browser(people);
        Assert.Equal((HttpStatusCode.Unauthorized, null), await LoginAsync(http, "spm1.nonsense"));
        Assert.Equal((HttpStatusCode.Forbidden, null), await LoginAsync(http, await people.GiveAsync("prom", "metrics")));
        var (status, cookie) = await LoginAsync(http, await people.GiveAsync("Ann", "viewer"));
        Assert.Equal(HttpStatusCode.NoContent, status);
        foreach (var part in new[] { "__Host-", "secure", "httponly", "samesite=strict", "path=/" })
        {
            Assert.Contains(part, cookie!, StringComparison.OrdinalIgnoreCase);
        }

        Assert.Equal(HttpStatusCode.OK, await StatusAsync(http, HttpMethod.Get, "/v1/volumes", cookie));
        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(http, HttpMethod.Get, "/v1/journal", cookie));
        // Another site has the browser send it, if the browser is old.
        using var forged = new HttpRequestMessage(HttpMethod.Delete, "/v1/tasks/x") { Headers = { { "Cookie", cookie!.Split(';')[0] }, { "Origin", "https://page.example" } } };
        using var refused = await http.SendAsync(forged);
        Assert.Equal(HttpStatusCode.Forbidden, refused.StatusCode);

        using var leaving = new HttpRequestMessage(HttpMethod.Delete, "/v1/session") { Headers = { { "Cookie", cookie.Split(';')[0] } } };
        using var left = await http.SendAsync(leaving);
        Assert.Contains("expires=Thu, 01 Jan 1970", left.Headers.GetValues("Set-Cookie").Single(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_token_that_was_taken_back_ends_the_stream_and_its_cookie()
    {
        var clock = new OvirtSpm.Tests.Doubles.ManualClock();
        await using var people = await TestPeople.StartAsync(clock);
        people.Node.Known = new PagePool().Node.Known;
        using var http = Browser(people);
        var (_, cookie) = await LoginAsync(http, await people.GiveAsync("Ann", "viewer"));
        using var asked = new HttpRequestMessage(HttpMethod.Get, "/v1/live") { Headers = { { "Cookie", cookie!.Split(';')[0] } } };
        using var stream = await http.SendAsync(asked, HttpCompletionOption.ResponseHeadersRead);
        using var reader = new StreamReader(await stream.Content.ReadAsStreamAsync());
        Assert.Equal("""data: [["you","",{"who":"'Ann'","role":"viewer","token":true}]]""", await reader.ReadLineAsync());

        await people.Grants.RemoveAsync(new("Ann"));
        clock.Pass(TimeSpan.FromSeconds(6));
        people.Node.Margin = 7;
        await Assert.ThrowsAnyAsync<IOException>(() => reader.ReadToEndAsync().WaitAsync(Hang.Limit));
        using var again = new HttpRequestMessage(HttpMethod.Get, "/v1/volumes") { Headers = { { "Cookie", cookie.Split(';')[0] } } };
        using var refused = await http.SendAsync(again);
        Assert.Equal(HttpStatusCode.Unauthorized, refused.StatusCode);
        Assert.Contains("expires=Thu, 01 Jan 1970", refused.Headers.GetValues("Set-Cookie").Single(), StringComparison.Ordinal);
    }

    /// The API waits for requests under way when the node ends: this one would last for ever.
    [Fact]
    public async Task The_stream_ends_with_the_node()
    {
        var pool = new PagePool();
        var served = await ServedNode.StartAsync(pool.Node, new(others: pool));
        using var http = new HttpClient { BaseAddress = new Uri(served.Url) };
        using var stream = await http.GetAsync("/v1/live", HttpCompletionOption.ResponseHeadersRead);
        using var reader = new StreamReader(await stream.Content.ReadAsStreamAsync());
        for (var text = ""; !text.Contains("\"volumes\"", StringComparison.Ordinal);)
        {
            text = await reader.ReadLineAsync().WaitAsync(Soon) ?? throw new InvalidOperationException("it ended too early");
        }
        await served.DisposeAsync().AsTask().WaitAsync(Soon);
        await reader.ReadToEndAsync().WaitAsync(Soon);
    }

    static HttpClient Browser(TestPeople people) => new(new HttpClientHandler { UseCookies = false, ServerCertificateCustomValidationCallback = (_, _, _, _) => true }) { BaseAddress = new Uri(people.Https) };

    static async Task<(HttpStatusCode Status, string? Cookie)> LoginAsync(HttpClient http, string token)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v1/session") { Headers = { { "Authorization", $"Bearer {token}" } } };
        using var response = await http.SendAsync(request);
        return (response.StatusCode, response.Headers.TryGetValues("Set-Cookie", out var cookies) ? cookies.Single() : null);
    }

    static async Task<HttpStatusCode> StatusAsync(HttpClient http, HttpMethod method, string path, string? cookie)
    {
        using var request = new HttpRequestMessage(method, path) { Headers = { { "Cookie", cookie!.Split(';')[0] } } };
        using var response = await http.SendAsync(request);
        return response.StatusCode;
    }
}
