using System.Text.RegularExpressions;
using OvirtSpm.EndToEnd.Availability;
using OvirtSpm.SpmNode.Tests.Web;
using static Microsoft.Playwright.Assertions;

namespace OvirtSpm.EndToEnd.Web;

/// <summary>The web UI over HTTPS, on hosts with libvirt and two domains.</summary>
[Trait("suite", "libvirt")]
public sealed class PageGuestActionsTests(Chromium chromium) : IClassFixture<Chromium>
{
    [Fact]
    public async Task Each_role_manages_a_registered_guest_as_far_as_it_may_and_the_guest_of_a_dead_host_stays_listed()
    {
        await using var rack = await Rack.StartAsync(agent: null, next: "file", restarts: true);
        var guest = await CountingGuest.CreateAsync(rack);
        await rack.A.DoAsync("spm backup create --guest vm --auto --to $RACK/backup");
        await rack.A.UntilAsync("curl -fsk https://192.0.2.1:7400/");
        using var port = new RackPort(rack, rack.A);

        var viewer = await LogInAsync(rack, port, "viewer");
        await Expect(viewer.Row("vm")).ToHaveTextAsync(new Regex(@"^vmrunninghosta\d+ \w+, \d\d:\d\d32 MiB[\d.]+ MiB$"));
        await Expect(viewer.Row("hosta", "hosts")).ToContainTextAsync(new Regex(@"live1[\d.]+ GiB of memory free"));
        await viewer.Page.CloseAsync();

        var user = await LogInAsync(rack, port, "operator");
        await user.ClickAsync("Snapshot guest vm");
        await user.ConfirmAsync("Took a snapshot of vm.", "before");
        await user.ClickAsync("Stop guest vm");
        await user.Page.Locator("#ask-choice").SelectOptionAsync("force");
        await user.ConfirmAsync("Stopped vm.");
        await user.ClickAsync("Start guest vm");
        await user.Page.Locator("#ask-choice").SelectOptionAsync("hostb");
        await user.ConfirmAsync("vm is running on hostb.");
        await rack.B.DoAsync("spm guest stop vm --force");
        await user.ClickAsync("Start guest vm");
        await user.Page.Locator("#ask-choice").SelectOptionAsync("hosta");
        await user.ConfirmAsync("vm is running on hosta.");
        await guest.RunsOnAsync(rack.A);
        await user.ClickAsync("More guest vm");
        await Expect(user.Page.Locator("#menu b")).ToHaveTextAsync(["Stop", "Snapshot"]);
        await user.Page.CloseAsync();

        user = await LogInAsync(rack, port, "admin");
        await ManageAsAdminAsync(rack, user);

        await rack.A.BecomeSpmAsync();
        await rack.B.DoAsync("spm guest start vm --on hostb");
        await Expect(user.Row("vm")).ToContainTextAsync("runninghostb");
        await rack.B.PowerAsync("off");
        await Expect(user.Row("vm").Locator("td.bad, td.care").First).ToContainTextAsync("hostb");
        await user.IsDisabledAsync(
            "vm-disk", "Resize", "hostb is lost, and still holds vm-disk. Fence that host, or power it off and confirm that it is dead.");
    }

    static async Task ManageAsAdminAsync(Rack rack, PageUser user)
    {
        await user.IsDisabledAsync("guest vm@before", "Revert", "It is not off. Stop it first.");
        await user.ChooseAsync("guest vm", "Migrate");
        await user.ConfirmAsync("vm is running on hostb.");
        await user.ClickAsync("Evacuate: hostb");
        await user.ConfirmAsync("Moved 1 guest from hostb.");
        await user.ClickAsync("Bring back: hostb");
        await user.ConfirmAsync("Returned 1 guest to hostb.");
        await user.ChooseAsync("guest vm", "Restart on");
        await user.ConfirmAsync("Restarts are on for vm.");
        await Expect(user.Row("vm").Locator(".tag")).ToHaveTextAsync("restart");
        await rack.A.DoAsync("spm guest stop vm --force");

        await user.ClickAsync("Revert guest vm@before");
        await user.ConfirmAsync("Reverted vm to before.", "vm");
        await user.ClickAsync("Delete guest vm@before");
        await user.ConfirmAsync("Deleted snapshot before.");
        await user.ChooseAsync("guest vm", "Clone");
        await user.ConfirmAsync("Cloned vm to web.", "web");
        await user.ChooseAsync("web-vda", "Move");
        await user.ConfirmAsync("Moved web-vda.");
        await Expect(user.Row("web-vda")).ToContainTextAsync("in another domainnext");
        await user.ChooseAsync("guest web", "Delete");
        await user.Page.Locator("#ask-choice").SelectOptionAsync("delete");
        await rack.B.DoAsync("spm disk create late 8M --domain next; spm guest attach web late");
        await user.ConfirmAsync("it also has disk 'late' by now", "web");
        await Expect(user.Row("late")).ToBeVisibleAsync();
        await user.ChooseAsync("guest web", "Delete");
        await user.Page.Locator("#ask-choice").SelectOptionAsync("delete");
        await user.ConfirmAsync("Deleted web.", "web");

        Assert.DoesNotContain("web", await rack.A.DoAsync("virsh list --all; spm disk list; spm guest list --all"));
        Assert.DoesNotContain("before", await rack.A.DoAsync("spm snapshot list --guest vm"));
        await Expect(user.Page.Locator("#finished")).ToContainTextAsync("vm@before");
        await Expect(user.Page.Locator("#events")).ToContainTextAsync("guest delete 'web'");
        await Expect(user.Page.Locator("#finished")).Not.ToContainTextAsync(new Regex("[0-9a-f]{8}"));
    }

    async Task<PageUser> LogInAsync(Rack rack, RackPort port, string role)
    {
        var token = await rack.A.DoAsync($"spm access add {role}1 --role {role}");
        var user = new PageUser(await chromium.OpenAsync(port.Url));
        await user.LogInAsync(token);
        await Expect(user.Page.Locator("#who")).ToHaveTextAsync($"{role}1, {role}");
        return user;
    }
}
