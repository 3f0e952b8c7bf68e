using System.Text.RegularExpressions;
using Microsoft.Playwright;
using OvirtSpm.EndToEnd.Availability;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.SpmNode.Tests.Web;
using static Microsoft.Playwright.Assertions;

namespace OvirtSpm.EndToEnd.Web;

/// <summary>
/// The SPM 'hosta' loses its power with the marked guest 'vm', and returns, while 'plain' keeps running on 'hostb'. Both hosts' pages and
/// Prometheus watch. A page may learn of a change late, so each statement is judged by what has never been true, or is not true again.
/// </summary>
[Trait("suite", "libvirt")]
public sealed class WatchedFailoverTests(Chromium chromium) : IClassFixture<Chromium>
{
    const string Well = "All is well", Missing = "Guests that should run, and do not", MayLoseHost = "Could the pool lose a host now?";

    [Fact]
    public async Task Through_a_power_cut_of_the_SPM_no_page_makes_a_false_statement_and_every_query_of_the_dashboard_has_data()
    {
        DemoTools.Need("prometheus");
        await using var rack = await Rack.StartAsync("fence_rack", restarts: true);
        var (a, b) = (rack.A, rack.B);
        using RackPort portA = new(rack, a), portB = new(rack, b);
        await a.UntilAsync("curl -fsk https://192.0.2.1:7400/; curl -fsk https://192.0.2.2:7400/");
        using var prometheus = new RackPrometheus(rack, await a.DoAsync("spm access add prometheus --role metrics"), portA, portB);
        var guest = await CreateGuestsAsync(rack);
        var token = await a.DoAsync("spm access add ann --role admin");
        var (pageA, pageB) = (await LogInAsync(portA, token), await LogInAsync(portB, token));
        await prometheus.ShowsAsync("Guests running", 2);
        await GrowDiskAsync(b, prometheus);
        await prometheus.ShowsAsync(MayLoseHost, 1);
        await prometheus.ShowsAsync(Missing, 0);
        await SettledAsync(a, pageA, pageB);
        await Task.WhenAll(PageRecording.StartAsync(pageA), PageRecording.StartAsync(pageB));

        await a.PowerAsync("off");
        await guest.RunsOnAsync(b);
        await Expect(new PageUser(pageB).Row("vm")).ToContainTextAsync(new Regex("running.*hostb"));
        await prometheus.ShowsAsync(MayLoseHost, 0);
        await prometheus.ShowsAsync("Marked guests at risk", 1);
        var poweredOn = DateTimeOffset.UtcNow;
        await a.PowerAsync("on");
        await SettledAsync(b, pageA, pageB);

        var (returning, surviving) = (await PageRecording.ReadAsync(pageA), await PageRecording.ReadAsync(pageB));
        TestContext.Current.TestOutputHelper!.WriteLine($"hosta:\n{string.Join('\n', returning)}\nhostb:\n{string.Join('\n', surviving)}");
        Assert.All(returning.Concat(surviving), JudgeAnyView);
        JudgeSurvivor(surviving, File.GetLastWriteTimeUtc($"{rack.Folder}/hostb/guest/vm.initial"), poweredOn);
        JudgeReturningHost(returning, poweredOn);
        await JudgeDashboardAsync(prometheus);
    }

    /// <summary>The dashboard also needs a disk that grows, a snapshot and a backup.</summary>
    static async Task<CountingGuest> CreateGuestsAsync(Rack rack)
    {
        var guest = await CountingGuest.CreateAsync(rack, then: "spm guest register vm --restart on; virsh start vm");
        await CountingGuest.CreateAsync(
            rack, "plain", then: "spm disk create data 1G; spm guest attach plain data; spm guest register plain");
        await rack.A.BecomeSpmAsync();
        await rack.B.DoAsync("""
            spm disk snapshot plain-disk
            spm backup create plain-disk --auto --to $RACK/backup
            spm guest start plain --on hostb
            """);
        return guest;
    }

    /// <summary>Only the SPM reports sizes, so Prometheus must scrape it before and after the growth, while it has power.</summary>
    static async Task GrowDiskAsync(RackHost host, RackPrometheus prometheus)
    {
        const string Size = """spm_disk_allocated_bytes{disk="data"}""";
        await Rack.UntilAsync("Prometheus has the disk's size", async () => await prometheus.ValuesAsync(Size) is not []);
        await host.DoAsync("""
            virsh qemu-monitor-command plain --hmp 'qemu-io -d /machine/peripheral/virtio-disk1/virtio-backend "write 0 140M"'
            """);
        await Rack.UntilAsync("Prometheus has seen the disk grow", async () => (await prometheus.ValuesAsync(Size)).Distinct().Count() > 1);
    }

    async Task<IPage> LogInAsync(RackPort port, string token)
    {
        var user = new PageUser(await chromium.OpenAsync(port.Url));
        await user.Page.Locator("#token").FillAsync(token);
        await user.Page.Keyboard.PressAsync("Enter");
        return user.Page;
    }

    static async Task SettledAsync(RackHost spm, params IPage[] pages)
    {
        foreach (var page in pages)
        {
            await Expect(page.Locator("#summary")).ToContainTextAsync($"{spm.Name} is the SPM · 2 hosts live · 2 guests running");
            await Expect(page.Locator("#headline")).ToHaveTextAsync(Well);
            await Expect(page.Locator("#link")).ToHaveTextAsync("live");
        }
    }

    static void JudgeAnyView(PageView view)
    {
        Assert.Equal(!view.IsLive, view.IsGreyed);
        // No attempt fails, and a risk has an "if".
        Assert.DoesNotMatch("(?i)not lasted|next attempt|could not (be restarted|start)|could take over", view.Headline);
        Assert.DoesNotMatch("not lasted|next attempt|not be restarted(?! if)|'plain'|TLS", string.Join('\n', view.Problems));
        Assert.All(view.Rows.Keys, name => Assert.Matches("^(hosta|hostb|vm|plain)$", name));
        Assert.Matches("^((running|unknown) hostb)?$", view.Row("plain"));
        Assert.Matches("^((live|unknown)( SPM)?)?$", view.Row("hostb"));
        Assert.False(view.Row("vm").Contains("starting") && view.Buttons.Contains("Start guest vm"));
        if (view is { IsLive: true, Headline: Well })
        {
            // A host that has just returned may not know yet which one is the SPM.
            Assert.Matches("^(host. is the SPM · )?. hosts? live · 2 guests running", view.Summary);
        }
    }

    /// <param name="restarted">When libvirt began to start the guest on the survivor.</param>
    static void JudgeSurvivor(List<PageView> views, DateTimeOffset restarted, DateTimeOffset poweredOn)
    {
        Assert.All(views, view => Assert.Equal("running hostb", view.Row("plain")));
        var noticed = views.SkipWhile(view => view.Headline == Well).ToList();
        Assert.All(noticed.Where(view => view.Time < poweredOn), view => Assert.NotEqual(Well, view.Headline));
        var missed = views.SkipWhile(view => view.Row("vm") == "running hosta").ToList();
        var down = missed.TakeWhile(view => view.Row("vm") != "running hostb").ToList();
        Assert.NotEmpty(down);
        Assert.All(down, view => Assert.Matches("^(unknown hosta|interrupted hosta|(re)?starting host.)$", view.Row("vm")));
        var waiting = down.TakeWhile(view => !view.Row("vm").Contains("starting"));
        Assert.All(waiting.SkipWhile(view => view.Level != "bad"), view => Assert.Equal("bad", view.Level));
        Assert.All(missed.Where(view => view.Time < poweredOn), view => Assert.DoesNotMatch("^live", view.Row("hosta")));
        Assert.All(missed, view => Assert.DoesNotContain("hosta is the SPM", view.Summary));
        Assert.All(missed.Skip(down.Count), view =>
        {
            Assert.True(view.Time > restarted);
            Assert.Equal("running hostb", view.Row("vm"));
            Assert.DoesNotMatch("'vm' (is|may be) (down|interrupted)|no SPM|in use", string.Join('\n', view.Problems));
        });
    }

    static void JudgeReturningHost(List<PageView> views, DateTimeOffset poweredOn)
    {
        var sinceLoss = views.SkipWhile(view => view.Link != "no connection").ToList();
        Assert.Contains(sinceLoss, view => view.Headline == "hosta does not answer");
        Assert.All(sinceLoss.Where(view => view.Link != "no connection"), view =>
        {
            Assert.True(view.Time > poweredOn);
            Assert.Matches("^((running|unknown) hostb)?$", view.Row("vm"));
            Assert.DoesNotMatch("SPM|lost|dead|fenced", view.Row("hosta"));
            Assert.DoesNotMatch("hosta is the SPM|0 hosts", view.Summary);
            Assert.DoesNotMatch("'vm' is (down|interrupted)|no SPM|is lost", string.Join('\n', view.Problems));
        });
    }

    static async Task JudgeDashboardAsync(RackPrometheus prometheus)
    {
        await prometheus.ShowsAsync(Missing, 0);
        await prometheus.ShowsAsync(MayLoseHost, 1);
        await prometheus.ShowsAsync("Restarts in 24 hours", 1);
        Assert.Equal(1, (await prometheus.ValuesAsync(RackPrometheus.Queries[Missing].Single())).Max());
        Assert.NotEmpty(await prometheus.ValuesAsync("""ALERTS{alertname="SpmGuestRestarted",alertstate="firing"}"""));
        Assert.Equal(0, (await prometheus.ValuesAsync("""spm_extends_total{outcome="notfound"}""")).Max());
        List<string> empty = [];
        foreach (var query in RackPrometheus.Queries.SelectMany(panel => panel))
        {
            if (await prometheus.ValuesAsync(query) is [])
            {
                empty.Add(query);
            }
        }
        Assert.True(empty is [], string.Join('\n', empty));
    }
}
