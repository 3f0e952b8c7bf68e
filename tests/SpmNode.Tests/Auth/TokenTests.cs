using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using OvirtSpm.Api.Client;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Node.Auth;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Auth;

/// <summary>People on other machines: their tokens, what a node shows them, and who gets to see a secret.</summary>
public sealed class TokenTests
{
    [Fact]
    public async Task A_token_is_worth_its_role_until_it_ends_or_is_taken_back()
    {
        var clock = new ManualClock();
        await using var people = await TestPeople.StartAsync(clock);
        var (viewer, metrics) = (await people.GiveAsync("Ann", "viewer", clock.GetUtcNow().AddDays(1)), await people.GiveAsync("prom", "metrics"));
        Assert.Equal("200 200 403", await AskAsync(people, viewer, "/metrics", "/v1/volumes", "/v1/journal"));
        Assert.Equal("200 403 403", await AskAsync(people, metrics, "/metrics", "/v1/volumes", "/v1/journal"));
        Assert.Equal("401", await AskAsync(people, viewer[..^4] + "AAAA", "/v1/volumes"));
        Assert.Equal("401", await AskAsync(people, "spm1.nonsense", "/v1/volumes"));
        Assert.Equal("401", await AskAsync(people, viewer.Replace(".1.", ".251.", StringComparison.Ordinal), "/v1/volumes"));

        await people.Grants.RemoveAsync(new("prom"));
        clock.Pass(TimeSpan.FromSeconds(6));
        Assert.Equal("401", await AskAsync(people, metrics, "/metrics"));
        Assert.Equal("200", await AskAsync(people, viewer, "/v1/volumes"));
        clock.Pass(TimeSpan.FromDays(1));
        Assert.Equal("401", await AskAsync(people, viewer, "/v1/volumes"));
    }

    [Fact]
    public async Task Storage_that_fails_keeps_nobody_out_who_is_known()
    {
        var clock = new ManualClock();
        await using var people = await TestPeople.StartAsync(clock);
        var (known, unknown) = (await people.GiveAsync("Ann", "viewer"), await people.GiveAsync("Bob", "viewer"));
        Assert.Equal("200", await AskAsync(people, known, "/v1/volumes"));
        people.Term.Lun.BeforeRead = _ => throw new IOException("no path to the storage");
        clock.Pass(TimeSpan.FromMinutes(1));
        Assert.Equal("200", await AskAsync(people, known, "/v1/volumes"));
        Assert.Equal("401", await AskAsync(people, unknown, "/v1/volumes"));
    }

    [Fact]
    public async Task Commands_with_a_token_know_every_host_of_its_pool_and_no_other()
    {
        await using var people = await TestPeople.StartAsync();
        await using var strangers = await TestPeople.StartAsync();
        var (token, theirs) = (await people.GiveAsync("Ann", "operator"), await strangers.GiveAsync("Ann", "operator"));

        // As people copy it from 'spm host list'.
        await using (var client = TokenClient.Of(people.Url, $"{theirs} {token}", null, null, isForeign: false, "x"))
        {
            Assert.Single(await client.AskAsync(new ListVolumesRequest()));
            Assert.Equal(RefusalCode.Denied, (await Assert.ThrowsAsync<Refusal>(() => client.AskAsync(new GarbageRequest(true)))).Code);
        }
        await using var wrong = new NodeClient(strangers.Https, handler: new TokenConnection([AccessToken.Parse(token)!]));
        Assert.Contains("nothing was sent", (await Assert.ThrowsAsync<Refusal>(() => wrong.AskAsync(new ListVolumesRequest()))).Message, StringComparison.Ordinal);
        Assert.DoesNotContain(strangers.Node.Asked, asked => asked is ListVolumesRequest);
        // On the own machine a node knows its users without one, too.
        await using (var here = TokenClient.Of(strangers.Url, token, null, null, isForeign: false, "x"))
        {
            Assert.Contains("a program on another machine may not access",
                (await Assert.ThrowsAsync<Refusal>(() => here.AskAsync(new ListVolumesRequest()))).Message, StringComparison.Ordinal);
        }
        Assert.Equal(RefusalCode.Invalid,
            Assert.Throws<Refusal>(() => TokenClient.Of(people.Url, "secret", null, null, isForeign: false, "x")).Code);
    }

    [Fact]
    public async Task An_SPM_never_contacts_the_source_of_a_move_as_itself_in_place_of_a_wrong_token()
    {
        await using var people = await TestPeople.StartAsync();
        await using var strangers = await TestPeople.StartAsync();
        var (token, ids) = (await people.GiveAsync("Ann", "operator"), new RequestIds(1, Guid.NewGuid()));
        Task<Refusal> RefusalAsync(string url) =>
            Assert.ThrowsAsync<Refusal>(() => RemoteMoveSource.OpenAsync(url, ids, TimeProvider.System, token: token));

        Assert.Contains("nothing was sent", (await RefusalAsync(strangers.Url)).Message, StringComparison.Ordinal);
        Assert.Contains("http://HOST:PORT is expected", (await RefusalAsync(" unix:///absent.sock")).Message, StringComparison.Ordinal);
    }

    /// On a busy machine the handshake took longer than a machine has to answer, and the command asked whether that machine was up.
    [Fact]
    public async Task A_command_with_a_token_waits_for_a_slow_handshake()
    {
        await using var people = await TestPeople.StartAsync();
        var token = await people.GiveAsync("Ann", "operator");
        using var busy = new SlowListener();
        await using var client = TokenClient.Of(busy.Url, token, null, null, isForeign: false, "x");
        Assert.Single(await busy.ForwardAsync(client.AskAsync(new ListVolumesRequest()), people.Url));
    }

    /// A token names the pool's authority; a certificate from elsewhere is for browsers.
    [Fact]
    public async Task With_a_certificate_of_the_administrator_browsers_see_that_one_and_tokens_work_as_before()
    {
        await using var people = await TestPeople.StartAsync();
        using var elsewhere = Authority.Create(Guid.Empty);
        people.WebCertificate = elsewhere.Sign(["spm.example"], DateTimeOffset.UtcNow);
        await using (var client = TokenClient.Of(people.Url, await people.GiveAsync("Zoë", "viewer"), null, null, isForeign: false, "x"))
        {
            Assert.Single(await client.AskAsync(new ListVolumesRequest()));
        }
        string? issuer = null;
        using var handler = new HttpClientHandler { ServerCertificateCustomValidationCallback = (_, shown, _, _) => (issuer = shown!.Issuer).Length > 0 };
        using var browser = new HttpClient(handler);
        await browser.GetStringAsync(people.Https + "/healthz");
        Assert.Equal($"CN=ovirt-spm pool {Guid.Empty}", issuer);
    }

    /// It tells the right authority, which everybody may know, and has no key that the authority signed.
    [Fact]
    public async Task Whoever_stands_between_gets_no_secret()
    {
        await using var people = await TestPeople.StartAsync();
        await using var between = await TestPeople.StartAsync();
        between.Node.Trusted = people.Authority.Reply;
        await using var client = TokenClient.Of(between.Url, await people.GiveAsync("Ann", "admin"), null, null, isForeign: false, "x");
        Assert.Contains("did not authenticate",
            (await Assert.ThrowsAsync<Refusal>(() => client.AskAsync(new ListVolumesRequest()))).Message, StringComparison.Ordinal);
        Assert.All(between.Node.Asked, asked => Assert.IsType<AuthorityRequest>(asked));
    }

    [Fact]
    public async Task Every_change_and_refusal_is_one_line_of_JSON_and_no_line_has_a_secret()
    {
        await using var people = await TestPeople.StartAsync();
        var token = await people.GiveAsync("Ann\u202e", "operator");
        await using (var client = TokenClient.Of(people.Url, token, null, null, isForeign: false, "x"))
        {
            await client.AskAsync(new ListVolumesRequest());
            await client.AskAsync(new DeleteVolumeRequest("my\ndisk", "3.0f8fad5bd9cb469fa16570867728950e.17"));
            await Assert.ThrowsAsync<Refusal>(() => client.AskAsync(new GarbageRequest(true)));
        }
        var lines = people.Audited.ConvertAll(line => JsonSerializer.Deserialize<JsonElement>(line));
        Assert.Equal(["change", "refused"], lines.Select(line => line.GetProperty("audit").GetString()));
        Assert.Equal(
            ("'Ann\u202e'", "operator", "https", "127.0.0.1", "volume delete 'my\ndisk'", "3.0f8fad5bd9cb469fa16570867728950e.17", 200),
            (Text(0, "who"), Text(0, "role"), Text(0, "over"), Text(0, "from"), Text(0, "what"), Text(0, "request"), lines[0].GetProperty("status").GetInt32()));
        Assert.Contains("requires admin", Text(1, "why"), StringComparison.Ordinal);
        Assert.All(people.Audited, line => Assert.True(line.All(c => c is >= ' ' and <= '~') && !line.Contains(token.Split('.')[3], StringComparison.Ordinal)));
        Assert.Equal([EventKind.Operator, EventKind.Refused], people.Node.Noted.Events.Select(one => one.Kind));

        string? Text(int line, string field) => lines[line].GetProperty(field).GetString();
    }

    /// Each would be a line in the log and an event on the LUN.
    [Fact]
    public async Task Somebody_who_knocks_all_the_time_fills_neither_the_log_nor_the_history()
    {
        await using var people = await TestPeople.StartAsync();
        using var http = new HttpClient { BaseAddress = new Uri(people.Url) };
        for (var at = 0; at < 60; at++)
        {
            Assert.Equal(HttpStatusCode.Unauthorized, (await http.GetAsync("/v1/volumes")).StatusCode);
        }
        Assert.InRange(people.Audited.Count, 10, 50);
        Assert.Single(people.Node.Noted.Events);
    }

    [Fact]
    public void A_token_reads_back_and_shows_its_secret_only_when_it_is_asked_to()
    {
        var secret = AccessToken.NewSecret();
        var token = new AccessToken(AccessToken.Parse(new AccessToken(Pin(), 7, secret).Reveal())!.Pin, 7, secret);
        Assert.Equal(secret, AccessToken.Parse(token.Reveal())!.Secret);
        Assert.EndsWith(".7.…", $"{token}", StringComparison.Ordinal);
        foreach (var wrong in new[] { "", "spm1", "spm1.a.1.b", $"spm2{token.Reveal()[4..]}", token.Reveal() + "é", token.Reveal().Replace(".7.", ".-7.", StringComparison.Ordinal) })
        {
            Assert.Null(AccessToken.Parse(wrong));
        }

        static string Pin()
        {
            using var authority = Authority.Create(Guid.Empty);
            return authority.Pin;
        }
    }

    [Fact]
    public void An_authority_has_the_key_usage_that_strict_clients_require_and_fits_its_record()
    {
        using var authority = Authority.Create(Guid.Empty);
        using var again = Authority.Create(Guid.Empty, authority.Key);
        Assert.True(authority.HasKeyUsage);
        Assert.Equal(authority.Pin, again.Pin);
        Assert.InRange(authority.Certificate.Length, 1, AuthorityRecord.MostBytes);
    }
    static async Task<string> AskAsync(TestPeople people, string token, params string[] paths)
    {
        using var handler = new HttpClientHandler { ServerCertificateCustomValidationCallback = (_, _, _, _) => true };
        using var http = new HttpClient(handler) { BaseAddress = new Uri(people.Https) };
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        var codes = new List<int>();
        foreach (var path in paths)
        {
            codes.Add((int)(await http.GetAsync(path)).StatusCode);
        }
        return string.Join(' ', codes);
    }
}
