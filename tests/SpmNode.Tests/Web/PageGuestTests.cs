using Microsoft.Playwright;
using OvirtSpm.Contracts;
using static Microsoft.Playwright.Assertions;

namespace OvirtSpm.SpmNode.Tests.Web;

/// <summary>The list of guests in the web UI.</summary>
[Trait("suite", "product")]
public sealed class PageGuestTests(Chromium chromium) : IClassFixture<Chromium>
{
    [Fact]
    public async Task The_unregistered_guests_of_a_host_that_dies_stay_listed()
    {
        var pool = new PagePool();
        await using var served = await pool.ServeAsync();
        var user = new PageUser(await chromium.OpenAsync(served.Url));
        await Expect(user.Row("mail")).ToContainTextAsync("runninghostb");

        pool.Hosts[1].State = "dead";
        pool.Refresh();

        await Expect(user.Row("mail")).ToContainTextAsync("unknownthe node of 'hostb' does not answerhostb");
        await user.IsDisabledAsync("guest mail", "Snapshot",
            "'hostb' is lost, and still has its disks. Fence that host, or power it off and confirm that it is dead.");
    }

    [Fact]
    public async Task A_guest_shows_the_addresses_that_its_agent_reports_and_is_found_by_them()
    {
        await using var served = await new PagePool().ServeAsync();
        var user = new PageUser(await chromium.OpenAsync(served.Url));
        GuestRunReply[] runs = [new("mail", Guid.Empty, "hostb", 0, 1, [], GuestRunReply.Answered, ["192.0.2.41", "2001:db8::41"])];
        await user.Page.RouteAsync("**/v1/guest-runs?all=true", route =>
            route.FulfillAsync(new() { Body = System.Text.Json.JsonSerializer.Serialize(runs, WireJson.Options) }));

        await user.Page.ReloadAsync();

        await Expect(user.Row("mail")).ToContainTextAsync("hostb192.0.2.41 2001:db8::41");
        await user.TypeAsync("#search", "192.0.2.41");
        await Expect(user.Page.Locator("#guests-note")).ToHaveTextAsync("1 of 6 guests");
    }

    [Fact]
    public async Task An_action_that_cannot_work_gives_its_reason_before_any_confirmation()
    {
        var pool = new PagePool();
        pool.Snapshot("db", "monday");
        pool.Hosts[2].Reached = false;
        await using var served = await pool.ServeAsync();
        var user = new PageUser(await chromium.OpenAsync(served.Url));
        await user.TypeAsync("#search", "monday");
        const string Reason = "Guest db is using it on hosta. Stop that guest first.";

        await user.IsDisabledAsync("db", "Delete", Reason);
        await user.Button("Revert db@monday").PressAsync("Enter");

        await Expect(user.Page.Locator("#done")).ToHaveTextAsync(Reason);
        await Expect(user.Page.Locator("#ask")).ToBeHiddenAsync();
        await Expect(user.Button("Make SPM: hostc")).ToHaveAttributeAsync("title", "hostc does not answer.");
    }

    [Fact]
    public async Task A_search_finds_names_and_states_but_no_parts_of_UUIDs_and_survives_a_reload()
    {
        var pool = new PagePool(3, 170);
        await using var served = await pool.ServeAsync();
        var user = new PageUser(await chromium.OpenAsync(served.Url));
        await user.TypeAsync("#search", "db");
        await Expect(user.Page.Locator("#guests-note")).ToHaveTextAsync("1 of 6 guests");
        await Expect(user.Page.Locator("#volumes-note")).ToHaveTextAsync("0 of 164 disks");

        await user.TypeAsync("#search", "in use");
        await user.ClickAsync("Size");
        await user.Page.ReloadAsync();

        var used = pool.Volumes.Skip(6).Count(volume => volume.ActiveOn is not []);
        await Expect(user.Page.Locator("#volumes-note")).ToHaveTextAsync($"{used} of 164 disks");
        await Expect(user.Page.Locator("#volumes tbody tr").First).ToContainTextAsync("140 GiB");
    }

    [Fact]
    public async Task On_a_telephone_the_keyboard_reaches_any_of_600_guests_and_239_hosts_without_a_request_for_each()
    {
        var pool = new PagePool(239, 600);
        pool.Hosts.ForEach(host => host.Guests.Clear());
        pool.Hosts[1].Maintenance = true;
        for (var disk = 0; disk < 600; disk++)
        {
            pool.Register(disk, DefinitionReply.Stopped);
        }
        await using var served = await pool.ServeAsync();
        var user = new PageUser(await chromium.OpenAsync(served.Url, new() { Width = 390, Height = 844 }));
        var page = user.Page;
        await Expect(page.Locator("#guests-note")).ToHaveTextAsync("600 guests");

        await PressAsync(page, "Tab Tab Enter Tab Tab");
        await Expect(user.Button("Next guests")).ToBeFocusedAsync();
        await PressAsync(page, "Enter");
        await Expect(page.Locator("#guests-pages span")).ToHaveTextAsync("26 to 50");
        await Expect(user.Button("Memory, size")).ToBeVisibleAsync();
        await Expect(page.Locator("#guests tbody td[data-label=memory]").First).ToBeVisibleAsync();
        Assert.Equal(390, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        await user.TypeAsync("#search", "host239");

        await Expect(page.Locator("#hosts tbody tr")).ToContainTextAsync(["28 GiB of memory free"]);
        await Expect(page.Locator("#guests tbody th")).ToHaveTextAsync(["vm-0238", "vm-0477"]);
        lock (pool.Node.Asked)
        {
            Assert.All(pool.Node.Asked, request => Assert.True(request is ListVolumesRequest or EventsRequest, $"{request}"));
        }
    }

    static async Task PressAsync(IPage page, string keys)
    {
        foreach (var key in keys.Split(' '))
        {
            await page.Keyboard.PressAsync(key);
        }
    }
}
