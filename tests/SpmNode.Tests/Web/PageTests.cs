using System.Text.RegularExpressions;
using Microsoft.Playwright;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Tests.Auth;
using static Microsoft.Playwright.Assertions;

namespace OvirtSpm.SpmNode.Tests.Web;

/// <summary>The page as people see and use it, in a real browser.</summary>
[Trait("suite", "product")]
public sealed class PageTests(Chromium chromium) : IClassFixture<Chromium>
{
    readonly PagePool pool = new();

    [Fact]
    public async Task What_is_wrong_stands_first_whichever_host_knows_it()
    {
        pool.Hosts[2].Guests[0] = PagePool.Guest("web-1", pool.Volumes[2], "io-error", "failed", "a write failed", isError: true);
        pool.Hosts[2].Warnings.Add(new("bad", "guest 'web-1' is paused") { Code = ProblemCode.GuestPaused, Guest = "web-1" });
        pool.Hosts[1].Warnings.Add(new("care", "mpatha: 2 of 4 paths failed (sdb, sdc)") { Code = ProblemCode.PathFailed });
        pool.Hosts[1].Warnings.Add(new("note", "no watchdog: a write may land late"));
        await using var served = await pool.ServeAsync();
        var page = await chromium.OpenAsync(served.Url);
        await Expect(page.GetByRole(AriaRole.Heading).First)
            .ToHaveTextAsync("Guest 'web-1' is paused, and a path to the storage has failed");
        await Expect(page.Locator("#warnings li").Nth(1))
            .ToHaveTextAsync("Warningon 'hostb': mpatha: 2 of 4 paths failed (sdb, sdc) spm status --on hostb");
        await Expect(page.Locator("#warnings li").Last).ToContainTextAsync("Noteon 'hostb': no watchdog");
        await Expect(page.Locator("#guests tbody tr").First)
            .ToContainTextAsync("web-1not registeredpausedits storage has failed: a write failedhostc");
    }

    [Fact]
    public async Task A_volume_grows_while_one_looks_and_nothing_else_moves()
    {
        await using var served = await pool.ServeAsync();
        var page = await chromium.OpenAsync(served.Url);
        var row = new PageUser(page).Row("db");
        await Expect(row).ToContainTextAsync("1.25 GiB");
        await row.GetByRole(AriaRole.Button).First.FocusAsync();
        pool.Grow("db", 1L << 30);
        await Expect(row).ToContainTextAsync("2.25 GiB");
        await Expect(row.GetByRole(AriaRole.Button).First).ToBeFocusedAsync();
    }

    /// "All is well" must not stay there when nobody says so any more.
    [Fact]
    public async Task A_node_that_ends_is_told_and_the_other_hosts_are_named()
    {
        await using var served = await pool.ServeAsync();
        var page = await chromium.OpenAsync(served.Url);
        await Expect(page.GetByRole(AriaRole.Heading).First).ToHaveTextAsync("All is well");
        await served.DisposeAsync();
        await Expect(page.GetByRole(AriaRole.Heading).First).ToHaveTextAsync("hosta does not answer");
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "hostb" })).ToHaveAttributeAsync("href", "https://192.0.2.2:7400/");
    }

    [Fact]
    public async Task A_page_is_not_live_until_a_new_connection_has_replaced_its_rows()
    {
        await using var served = await pool.ServeAsync();
        var user = new PageUser(await chromium.OpenAsync(served.Url));
        var page = user.Page;
        await Expect(page.Locator("#link")).ToHaveTextAsync("live");
        var (greetings, rows) = (0, "");
        await page.RouteAsync("**/v1/live", route =>
        {
            Interlocked.Increment(ref greetings);
            return route.FulfillAsync(new() { Body = $$"""data: [["you","",{"role":"viewer"}]{{rows}}]""" + "\n\n" });
        });
        await served.DisposeAsync();
        await Expect(page.Locator("#link")).ToHaveTextAsync("no connection");
        var seen = await page.EvaluateHandleAsync("""
            () => {
              const seen = [], link = document.getElementById('link');
              new MutationObserver(() => seen.push(link.textContent)).observe(link, { childList: true });
              return seen;
            }
            """);

        await AsyncWait.UntilAsync(() => Volatile.Read(ref greetings) > 2);
        await Expect(page.Locator("#lost")).ToContainTextAsync("hosta does not answer");
        Assert.Empty(await seen.JsonValueAsync<string[]>());
        rows = """,["node","",{"domain":"5d0c1f7e","name":"hosta","kind":"block","isCurrent":false}]""";

        await Expect(page.Locator("#view tbody tr")).ToHaveCountAsync(0);
        await Expect(page.Locator("#space-part")).ToBeHiddenAsync();
        Assert.DoesNotContain("live", await seen.JsonValueAsync<string[]>());
    }

    [Fact]
    public async Task The_guests_disks_can_be_sorted_with_the_others_and_have_the_sizes_of_the_command_line()
    {
        pool.Volumes[1] = pool.Volumes[1] with { VirtualSizeBytes = (2489L << 40) / 1000 };
        await using var served = await pool.ServeAsync();
        var user = new PageUser(await chromium.OpenAsync(served.Url));
        await user.Page.GetByLabel("Include the guests' disks").CheckAsync();
        await user.ClickAsync("Size");
        await Expect(user.Page.Locator("#volumes tbody tr").First).ToContainTextAsync("mailguest mailin usehostb2.48 TiB");
    }

    [Fact]
    public async Task A_deletion_warns_beforehand_and_a_later_warning_stays_until_it_is_dismissed()
    {
        await using var served = await pool.ServeAsync();
        var user = new PageUser(await chromium.OpenAsync(served.Url));
        var page = user.Page;
        await page.Clock.InstallAsync();
        await page.RouteAsync("**/v1/disks/*", route => route.FulfillAsync(new()
        {
            Body = route.Request.Method == "GET" ? """{"uncheckedHosts":["hostc"]}"""
                : """{"hasEnded":true,"state":"done","deleted":{"freedBytes":0},"details":{"notes":["a warning"]}}""",
        }));
        await user.ChooseAsync("scratch", "Delete");
        await Expect(page.Locator("#ask-text")).ToContainTextAsync("It is unknown whether a guest on hostc needs scratch.");
        await user.TypeAsync("#ask-name", "scratch");
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("#done")).ToContainTextAsync("A warning.");

        await page.Clock.FastForwardAsync(60_000);

        await Expect(page.Locator("#done")).ToContainTextAsync("A warning.");
        await page.Keyboard.PressAsync("Escape");
        await Expect(page.Locator("#done")).ToBeEmptyAsync();
    }

    [Theory]
    [InlineData("Operator", "To cut its power, use “Stop” and its choice “Cut its power”")]
    [InlineData("Viewer", "To cut its power, run 'spm guest stop db --force'")]
    public async Task Advice_names_a_button_if_the_user_has_it(string role, string shown)
    {
        pool.Hosts[0].Warnings.Add(new("care", "To cut its power, run 'spm guest stop db --force'"));
        await using var served = await pool.ServeAsync(Enum.Parse<Role>(role));
        var page = await chromium.OpenAsync(served.Url);
        await Expect(page.Locator("#warnings li")).ToContainTextAsync(shown);
    }

    [Fact]
    public async Task A_pool_that_fills_within_days_has_a_note_and_a_long_version_fits()
    {
        pool.Space = pool.Space with { SecondsToFull = 31 * 3600 };
        pool.Volumes[8] = pool.Volumes[8] with { Protected = true };
        await using var served = await pool.ServeAsync();
        var page = await chromium.OpenAsync(served.Url, new() { Width = 1000, Height = 900 });
        await Expect(page.Locator("#warnings li")).ToContainTextAsync("the pool will be full in 31 hours");
        await Expect(page.Locator("#hosts td.version").First).ToHaveTextAsync("1.4.0+ccccccc");
        Assert.Equal(1000, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        await Expect(page.Locator("#volumes tr", new() { HasText = "protected" }).Locator(".acts button"))
            .ToHaveTextAsync(["Snapshot", "Resize", "More"]);
    }

    [Fact]
    public async Task A_refused_action_shows_the_nodes_own_words()
    {
        pool.Node.Extend = _ => throw Refusal.NoSpace("the pool is full: 0 B are free. Delete volumes or add a device.");
        await using var served = await pool.ServeAsync(Role.Operator);
        var user = new PageUser(await chromium.OpenAsync(served.Url));
        await user.ClickAsync("db");
        await user.ChooseAsync("db", "Extend");
        await user.ConfirmSizeAsync("The pool is full: 0 B are free. Delete volumes or add a device.", "3G", "3 GiB will be allocated.");
        Assert.Equal(3L << 30, pool.Node.Extends.Single().SizeBytes);
        // What only an admin may do is not offered.
        Assert.Equal(0, await user.Page.GetByRole(AriaRole.Button, new() { Name = "Make SPM" }).CountAsync());
    }

    [Fact]
    public async Task The_keyboard_alone_hands_the_role_over()
    {
        await using var served = await pool.ServeAsync();
        var page = await chromium.OpenAsync(served.Url);
        var button = page.GetByRole(AriaRole.Button, new() { Name = "Make SPM: hostb" });
        await Expect(button).ToBeVisibleAsync();
        // The search field, the link to the guests, and that to the hosts. Then the three buttons of the first host.
        foreach (var key in "Tab Tab Tab Enter Tab Tab Tab Tab".Split(' '))
        {
            await page.Keyboard.PressAsync(key);
        }
        await Expect(button).ToBeFocusedAsync();
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("Make hostb the SPM?");
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Locator("#done")).ToHaveTextAsync("b is the SPM now.");
        Assert.Equal("hostb", pool.Node.Peers.Asked.Single().To);
    }

    [Fact]
    public async Task A_token_opens_the_page_until_one_logs_out()
    {
        await using var people = await TestPeople.StartAsync();
        (people.Node.Known, people.Node.Says, people.Node.Volumes) = (pool.Node.Known, pool.Node.Says, pool.Node.Volumes);
        var page = await chromium.OpenAsync(people.Https);
        var user = new PageUser(page);
        await user.LogInAsync("spm1.wrong");
        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("this token is not valid");
        await user.LogInAsync("5 €");
        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("That is not a token.");
        await user.LogInAsync(await people.GiveAsync("Ann", "viewer"));
        await Expect(page.Locator("#who")).ToHaveTextAsync("Ann, viewer");
        await page.ReloadAsync();
        await Expect(page.Locator("#volumes tbody tr")).ToHaveCountAsync(9);
        Assert.Equal("", await page.EvaluateAsync<string>("document.cookie"));
        await page.RouteAsync("**/v1/session", route => route.AbortAsync());
        await user.ClickAsync("Log out");
        await Expect(page.GetByRole(AriaRole.Alert)).ToContainTextAsync("this browser still has the token");
        await page.UnrouteAsync("**/v1/session");
        await Expect(page.GetByRole(AriaRole.Alert)).ToHaveTextAsync("A token is required to view this pool.");
        Assert.Empty(await page.Context.CookiesAsync());
    }

    [Fact]
    public async Task Without_encryption_no_token_is_asked_for_and_the_way_is_shown()
    {
        await using var served = await ServedNode.StartAsync(pool.Node, new(new Known(Role.None), names: [Chromium.OtherMachine]));
        var port = new Uri(served.Url).Port;
        var page = await chromium.OpenAsync($"http://{Chromium.OtherMachine}:{port}/");
        await Expect(page.GetByRole(AriaRole.Link)).ToHaveAttributeAsync("href", $"https://{Chromium.OtherMachine}:{port}/");
        await Expect(page.GetByLabel("Token")).ToBeHiddenAsync();
    }

    /// The browser is given fifty of them: drawing all took it longer than anybody waits.
    [Fact]
    public async Task Of_five_thousand_volumes_of_fifty_hosts_the_first_ones_are_shown_and_all_are_found()
    {
        var many = new PagePool(50, 5000);
        await using var served = await ServedNode.StartAsync(many.Node, new(new Known(Role.Admin), others: many));
        var page = await chromium.OpenAsync(served.Url);
        await Expect(page.Locator("#volumes tbody tr")).ToHaveCountAsync(50);
        await new PageUser(page).TypeAsync("#search", "VM-4321");
        await Expect(page.Locator("#volumes tbody tr")).ToHaveCountAsync(1);
        await Expect(page.Locator("#volumes-note")).ToHaveTextAsync("1 of 4,994 disks");
    }

    [Fact]
    public async Task Names_of_users_are_text_and_a_telephone_shows_all_without_moving_sideways()
    {
        const string name = "<img src=x onerror=document.title='run'>";
        pool.Volumes[0] = pool.Volumes[0] with { Alias = name };
        pool.Hosts[0].Guests[0] = PagePool.Guest(name, pool.Volumes[0], "io-error", "failed", $"{name} failed", isError: true);
        pool.Hosts[0].Warnings.Add(new("care", $"guest {name}: {new string('x', 300)}") { Code = ProblemCode.GuestPaused, Guest = name });
        await using var served = await pool.ServeAsync();
        var page = await chromium.OpenAsync(served.Url, new() { Width = 390, Height = 844 });
        await Expect(page.Locator("#guests tbody th").First).ToContainTextAsync(name);
        await Expect(page.GetByRole(AriaRole.Heading).First).ToContainTextAsync(name);
        Assert.Equal(0, await page.Locator("img").CountAsync());
        Assert.Equal(390, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
    }

    [Fact]
    public async Task A_viewer_sees_each_disk_once_with_its_snapshots_and_the_graphs_but_no_job()
    {
        pool.Snapshot("mail", "monday");
        pool.Snapshot("mail", "tuesday");
        await using var served = await pool.ServeAsync(Role.Viewer);
        var page = await chromium.OpenAsync(served.Url);
        await new PageUser(page).TypeAsync("#search", "monday");
        await Expect(page.Locator("#guests tbody tr")).ToHaveTextAsync(
        [
            "mailnot registeredrunninghostb4.25 GiB", "maildiskin usehostb40 GiB4.25 GiB", "tuesdaysnapshot40 GiB1 GiB",
            "mondaysnapshot40 GiB1 GiB",
        ]);
        await Expect(page.Locator("#new-disk")).ToBeHiddenAsync();
        await Expect(page.Locator("#latency-note")).ToHaveTextAsync("18 extends: median 12 ms, longest 41 ms");
        pool.Space = pool.Space with { FreeBytes = 15L << 30 };
        await Expect(page.Locator("#free-note")).ToHaveTextAsync("between 15 GiB and 21 GiB");
    }

    [Fact]
    public async Task An_operator_creates_snapshots_resizes_and_deletes_a_disk()
    {
        pool.Node.Writer = null;
        pool.Tasks.Work.SetResult(ScriptedNode.Volume);
        // A browser would resolve this name in a path, and delete the disk.
        pool.Snapshot("scratch", "..");
        await using var served = await pool.ServeAsync(Role.Operator);
        var page = await chromium.OpenAsync(served.Url);
        var user = new PageUser(page);
        await SubmitAsync(user, "New disk", "mail", "A disk named mail exists already. Choose another name.");
        await SubmitAsync(user, "New disk", " größer ", "Created");
        await SubmitAsync(user, "Snapshot scratch", "  ", "Enter a name.");
        await SubmitAsync(user, "Snapshot scratch", "new", "Took a snapshot");
        await user.ClickAsync("Resize scratch");
        await user.ConfirmSizeAsync("Resized", "+10G", "scratch will have 50 GiB.");
        await user.ClickAsync("Delete scratch@..");
        await page.Locator("#ask-yes").DispatchEventAsync("click", new { detail = 2, cancelable = true });
        await Expect(page.Locator("#ask-yes")).ToHaveTextAsync("Delete snapshot");
        await page.Keyboard.PressAsync("Escape");
        Assert.Empty(pool.Tasks.List());
        await SubmitAsync(user, "Delete scratch@..", null, "Deleted snapshot");
        await user.ChooseAsync("scratch", "Delete");
        await user.ConfirmAsync("not the name", "db");
        pool.Node.Found = pool.Volumes[8] with { Alias = "kept" };
        await user.ChooseAsync("scratch", "Delete");
        await user.ConfirmAsync("is now named kept", "scratch");
        pool.Node.Found = null;
        await user.ChooseAsync("scratch", "Delete");
        await user.ConfirmAsync("Deleted scratch", "scratch");
        await served.DisposeAsync();
        var changes = pool.Node.Asked.ToArray().OfType<ITaskRequest>().ToList();
        Assert.True(changes is
        [
            CreateVolumeRequest { Alias: "größer", VirtualSizeBytes: 20L << 30, Unique: true },
            VolumeChange.CreateSnapshot { Snapshot: "new" },
            VolumeChange.Resize { VirtualSizeBytes: 50L << 30 },
            DeleteVolumeRequest { WithSnapshots: true },
        ], string.Join('\n', changes));
        Assert.Equal([("merge", pool.Volumes[8].Volume)], pool.Tasks.List().Select(task => (task.Kind, task.Volume)));
        Assert.All(changes.Skip(1), change => Assert.Equal(pool.Volumes[8].Volume, change.Volume));
    }

    [Fact]
    public async Task The_disk_of_a_running_guest_is_changed_by_a_guest_task_whose_outcome_is_shown()
    {
        var tasks = (ScriptedGuestTasks)pool.Node.GuestTasks;
        (tasks.Id, tasks.Error) = ("1-9f3c51d07be2a644", "QEMU has exited.");
        await using var served = await pool.ServeAsync(Role.Operator);
        await SubmitAsync(new(await chromium.OpenAsync(served.Url)), "Snapshot guest db", "now", tasks.Error);
        Assert.Equal([pool.Volumes[0].Volume], Assert.IsType<GuestWork.Snapshot>(Assert.Single(tasks.Begun)).Disks);
    }

    [Fact]
    public async Task A_host_whose_node_is_stopped_stays_listed_while_its_disks_are_in_use()
    {
        pool.Hosts[1].State = "free";
        pool.Hosts[1].Since = 600;
        await using var served = await pool.ServeAsync();
        var page = await chromium.OpenAsync(served.Url);
        await Expect(page.GetByRole(AriaRole.Heading).First).ToHaveTextAsync("The node of 'hostb' is stopped");
        await Expect(page.Locator("#hosts tbody tr").Nth(1)).ToContainTextAsync("hostbSPMstoppedit still has disks in use");
    }

    [Fact]
    public async Task A_dead_host_is_in_the_headline_with_the_way_on()
    {
        pool.Hosts.Add(new(4, "spare") { State = "dead" });
        pool.Hosts.Add(new(240, "offline-240") { State = "dead" });
        await using var served = await pool.ServeAsync();
        var page = await chromium.OpenAsync(served.Url);
        await Expect(page.GetByRole(AriaRole.Heading).First).ToHaveTextAsync("'spare' is lost");
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "Forget: spare" })).ToBeVisibleAsync();
        await Expect(page.Locator("#warnings")).ToContainTextAsync("If it is gone for good, use “Forget”");
        await Expect(page.Locator("#hosts tbody tr")).ToHaveCountAsync(4);
    }

    [Fact]
    public async Task Tasks_of_all_hosts_have_names_and_finished_ones_fold_away()
    {
        var started = new DateTimeOffset(2020, 6, 15, 12, 0, 0, TimeSpan.Zero);
        var running = new TaskReply("2-1", "merge", pool.Volumes[1].Volume, "running", 0.4, CanCancel: true) { Started = started };
        pool.Hosts[1].Tasks.Add(running with { Task = "2-0", Kind = "upload", State = "done", Ended = started.AddSeconds(7) });
        pool.Hosts[1].Tasks.Add(running);
        await using var served = await pool.ServeAsync();
        var page = await chromium.OpenAsync(served.Url, new() { Width = 390, Height = 844 });
        await Expect(page.Locator("#tasks tbody tr")).ToHaveTextAsync(new Regex("^merge mail1. Jun 202040 %Cancel$"));
        await Expect(page.Locator("#finished")).ToBeHiddenAsync();
        await page.GetByText("1 finished recently").ClickAsync();
        await Expect(page.Locator("#finished tr")).ToContainTextAsync("done after 7 s");
        Assert.Equal(390, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
    }

    [Fact]
    public async Task A_disk_that_a_task_is_creating_has_its_name_and_no_problem()
    {
        pool.Volumes[8] = pool.Volumes[8] with { Alias = null, State = "initializing", Problems = ["its creation has not completed"] };
        pool.Hosts[1].Tasks.Add(new("t", "upload", pool.Volumes[8].Volume, "running", 0.4, CanCancel: true) { Name = "cloud" });
        await using var served = await pool.ServeAsync();
        var page = await chromium.OpenAsync(served.Url);
        await Expect(page.Locator("#volumes tbody tr").First).ToContainTextAsync("cloudbeing createdupload, 40 %");
    }

    [Fact]
    public async Task A_disk_shows_its_newest_backup_and_a_failed_attempt_is_not_one()
    {
        BackupAgeReply Backup(int disk, int year) => new(BackedUpDisk.Of(pool.Volumes[disk]), new(year, 6, 15, 12, 0, 0, TimeSpan.Zero));
        pool.Hosts[1].Backups.AddRange(Backup(0, 2019), Backup(1, 2020) with { NeverSucceeded = true });
        pool.Hosts[2].Backups.AddRange(Backup(0, 2020));
        await using var served = await pool.ServeAsync();
        var page = await chromium.OpenAsync(served.Url);
        await Expect(page.Locator("#guests td.care")).ToHaveTextAsync([new Regex("Jun 2020"), new Regex("none yet")]);
    }

    static async Task SubmitAsync(PageUser user, string button, string? typed, string outcome)
    {
        await user.ClickAsync(button);
        await user.ConfirmAsync(outcome, typed);
    }
}
