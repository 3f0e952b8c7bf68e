using System.Text.Json;
using System.Text.RegularExpressions;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Live;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.SpmNode.Tests.Web;
using static Microsoft.Playwright.Assertions;

namespace OvirtSpm.EndToEnd.Web;

/// <summary>The buttons of the web UI, in a real browser and on real nodes.</summary>
[Trait("suite", "product")]
public sealed class PageActionsTests(Chromium chromium) : IClassFixture<Chromium>
{
    [Fact(Explicit = true)]
    public async Task A_disks_life_and_the_host_buttons_work_on_the_page_of_a_host_that_is_not_the_SPM()
    {
        await using var pool = await LivePool.StartAsync("block", 2, ioTimeout: 2, "db", "web");
        var image = pool.Cluster.Run.At("cloud.raw");
        await File.WriteAllBytesAsync(image, [.. Enumerable.Repeat((byte)7, 1 << 20)]);
        var added = await pool.SpmAsync($"template add {image} --format raw --name cloud");
        Assert.Matches(@"^added template 'cloud' .*: 1 MiB, using .*\nvolume +\S+\n", added);
        await pool.SpmAsync("disk snapshot web monday");
        var user = new PageUser(await chromium.OpenAsync(pool.Host.Url));
        await Expect(user.Page.Locator("#volumes tr.depth1")).ToContainTextAsync(new Regex(@"mondaysnapshot.*\d\d:\d\d"));

        await user.ClickAsync("New disk cloud");
        await user.ConfirmAsync("Created app", "app");
        await user.ChooseAsync("web@monday", "Clone");
        await user.ConfirmAsync("Cloned web", "copy");
        await user.ClickAsync("Revert web@monday");
        await user.ConfirmAsync("not the name", "db");
        await user.ClickAsync("Revert web@monday");
        await user.ConfirmAsync("Reverted web", "web");
        await user.ChooseAsync("web", "Protect");
        await user.ConfirmAsync("Protected web");
        await user.ChooseAsync("db", "Compact");
        await user.ConfirmAsync("Compacted db");
        await user.ClickAsync("Snapshot db");
        await user.ConfirmAsync("Took a snapshot", "first");
        await user.ClickAsync("Resize db");
        await user.ConfirmSizeAsync("Resized db", "1G", "1 GiB");
        await user.ChooseAsync("db", "Rename");
        await user.ConfirmAsync("A disk named web exists already", "web");
        await user.ChooseAsync("db", "Rename");
        await user.ConfirmAsync("Renamed db to sql", "sql");
        Assert.Equal(
            [("app", 1, 0, false), ("cloud", 1, 0, false), ("copy", 80, 0, false), ("sql", 1024, 1, false), ("web", 80, 1, true)],
            (await pool.SpmAsync<DiskInfoReply[]>("disk list"))
                .Select(disk => (disk.Name, (int)(disk.SizeBytes >> 20), disk.Snapshots.Count, disk.Protected)));
        Assert.Equal(["cloud"], (await pool.SpmAsync<TaskReply[]>("task list")).Where(one => one.Kind == "upload").Select(one => one.Name));
        Assert.NotNull((await pool.SpmAsync<VolumeReply>("volume info app")).Parent);

        await UseHostButtonsAsync(user, pool.Nodes[0], pool.Host);
    }

    [Fact(Explicit = true)]
    public async Task A_running_guests_disk_is_extended_and_cloned_and_its_merge_is_cancelled_from_another_hosts_page()
    {
        await using var pool = await LivePool.StartAsync("block", 2, ioTimeout: 3, "db");
        await pool.SpmAsync("disk snapshot db monday");
        await pool.SpmAsync("disk protect db");
        await pool.Guest.StartAsync(pool.Host);
        await pool.Guest.FillAsync();
        var user = new PageUser(await chromium.OpenAsync(pool.Nodes[0].Url));
        await Expect(user.Page.Locator("#guests tbody tr").First).ToContainTextAsync($"vmnot registeredrunninghost{pool.Host.HostId}");
        Assert.Matches("vm +running +db ", await pool.SpmAsync($"guest list --on {pool.Host.HostId}"));
        await user.ChooseAsync("db", "Unprotect");
        await user.ConfirmAsync("Unprotected db");
        await user.ChooseAsync("db", "Clone");
        await user.ConfirmAsync("Cloned db");

        var task = await pool.BeginSlowlyAsync(new GuestWork.Merge("monday", false, 65536));
        Assert.Matches($@"{task.Task} +merge +db@monday +running, \d+ ?% +\d{{4}}-", await pool.SpmAsync("task list"));
        await user.ClickAsync("Cancel: merge db@monday");
        await user.ConfirmAsync("The task is cancel");
        Assert.Equal("cancelled", (await pool.UntilAsync(task)).State);

        await user.ClickAsync("Resize db");
        await user.ConfirmSizeAsync("Resized db", "4G", "4 GiB");
        await user.ChooseAsync("db", "Extend");
        await user.ConfirmSizeAsync("db has 1 GiB", "1G", "1 GiB");
        await user.ClickAsync("Delete db@monday");
        await user.ConfirmAsync("Deleted snapshot");
        await user.ChooseAsync("db-copy", "Delete");
        await user.ConfirmAsync("Deleted db-copy", "db-copy");
        await pool.VerifyAsync();
    }

    [Fact(Explicit = true)]
    public async Task In_a_pool_without_authentication_the_host_buttons_work_and_a_dead_host_is_released_and_forgotten()
    {
        await using var cluster = await NodeCluster.CreateAsync(ioTimeout: 2);
        var nodes = await Task.WhenAll(Enumerable.Range(1, 3).Select(id => cluster.StartAsync(id, "--insecure-listen")));
        var spm = await NodeCluster.LeaderAsync(nodes);
        await NodeCluster.AcquaintedAsync(nodes);
        var (own, dying) = (nodes.First(node => node != spm), nodes.Last(node => node != spm));
        var user = new PageUser(await chromium.OpenAsync(own.Url));
        await user.ClickAsync("New disk");
        await user.ConfirmAsync("Created db", "db");
        await dying.Client.ActivateAsync("db", readOnly: false);
        await dying.KillAsync();

        var name = $"host{dying.HostId}";
        await Expect(user.Page.Locator("#headline")).ToHaveTextAsync($"'{name}' is lost");
        await user.ClickAsync($"Confirm dead: {name}");
        await user.ConfirmAsync($"Released 1 volume of {name}", name);
        await user.ClickAsync($"Forget: {name}");
        await user.ConfirmAsync($"Forgot {name}");
        await Expect(user.Page.Locator("#hosts tbody tr")).ToHaveCountAsync(2);
        await UseHostButtonsAsync(user, spm, own);
    }

    [Fact]
    public async Task A_disk_moves_to_another_domain_and_cannot_take_a_name_that_is_used_there()
    {
        await using var first = await NodeCluster.InDirectoryAsync(ioTimeout: 2);
        await using var second = await NodeCluster.InDirectoryAsync(ioTimeout: 2);
        var (folder, listen) = (first.Run.At("etc"), LivePool.FreeAddress()["tcp:".Length..]);
        Directory.CreateDirectory($"{folder}/domains");
        string[] spm = [$"SPM_CONFIG_DIR={folder}", CliSpm.Program];
        (NodeCluster Domain, string File)[] domains = [(first, $"{folder}/node.json"), (second, $"{folder}/domains/nas.json")];
        foreach (var (domain, file) in domains)
        {
            var settings = new { domain.Lun, Uuid = domain.Domain, HostId = 1, State = domain.StateOf(1), Listen = listen };
            await File.WriteAllTextAsync(file, JsonSerializer.Serialize(settings));
            var created = await domain.SpmAsync("disk", "create", domain == first ? "db" : "web", "8M", "--domain", domain.Lun);
            Assert.True(created.ExitCode == 0, created.Errors);
        }
        await first.Children.StartAsync("gateway", "env", [.. spm, "gateway"]);
        foreach (var (domain, file) in domains)
        {
            await domain.Children.StartAsync("node", "env", [.. spm, "node", "--config", file]);
            await LivePool.WaitAsync("the node is SPM", () => File.ReadAllText(domain.Run.Log("node")).Contains("SPM with epoch"));
        }
        var user = new PageUser(await chromium.OpenAsync($"http://{listen}/"));
        await Expect(user.Page.Locator("#domains a").Last).ToContainTextAsync("free");
        await user.ChooseAsync("db", "Rename");
        await user.ConfirmAsync("Domain nas has a disk of this name", "web");
        await user.ChooseAsync("db", "Move");
        await user.ConfirmAsync("Moved db");
        await user.Page.Locator("#domains a").Last.ClickAsync();
        await Expect(user.Page.Locator("#volumes tbody th")).ToHaveTextAsync(["db", "web"]);
    }

    static async Task UseHostButtonsAsync(PageUser user, TestNode spm, TestNode own)
    {
        var outcome = "";
        // The SPM gives its successor only one second to answer.
        await NodeCluster.WaitAsync("the successor is ready", async () =>
        {
            await user.ClickAsync($"Make SPM: host{own.HostId}");
            outcome = await user.SubmitAsync();
            return !outcome.Contains("is not ready: no answer within", StringComparison.Ordinal);
        });
        Assert.Equal($"host{own.HostId} is the SPM now.", outcome);
        await user.ClickAsync($"Maintenance: host{spm.HostId}");
        await user.ConfirmAsync($"host{spm.HostId}: ");
        Assert.True((await spm.Client.HostsAsync()).Single(host => host.HostId == spm.HostId).Maintenance);
    }
}
