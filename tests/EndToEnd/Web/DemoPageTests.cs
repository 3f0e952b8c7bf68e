using System.Diagnostics;
using System.Text.RegularExpressions;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.Linux.Processes;
using OvirtSpm.SpmNode.Tests.Web;
using static Microsoft.Playwright.Assertions;

namespace OvirtSpm.EndToEnd.Web;

/// <summary>The web UI of <c>spm demo --stay</c>.</summary>
[Trait("suite", "product")]
public sealed class DemoPageTests(Chromium chromium) : IClassFixture<Chromium>
{
    [Fact]
    public async Task The_actions_on_the_demos_guests_work_and_their_tasks_keep_their_names()
    {
        DemoTools.Need("qemu-system-x86_64", "qemu-img");
        using var demo = Process.Start(new ProcessStartInfo(CliSpm.Program, ["demo", "--stay"]) { RedirectStandardOutput = true })!;
        try
        {
            await UseAsync(new PageUser(await chromium.OpenAsync(await AddressAsync(demo))));
        }
        finally
        {
            ProcessIdentity.Of(demo.Id)?.Signal(Native.SIGTERM);
            await demo.WaitForExitAsync();
        }
    }

    static async Task<string> AddressAsync(Process demo)
    {
        while (await demo.StandardOutput.ReadLineAsync().WaitAsync(Hang.Limit) is { } line)
        {
            if (Regex.Match(line, @"http://\S+") is { Success: true } address)
            {
                return address.Value;
            }
        }
        throw new InvalidOperationException("the demo has ended without naming its web UI");
    }

    static async Task UseAsync(PageUser user)
    {
        await user.ClickAsync("Snapshot guest db");
        await user.ConfirmAsync("Took a snapshot of db.", "live1");
        await user.ClickAsync("Delete db@live1");
        await user.ConfirmAsync("Deleted snapshot live1.");
        await user.ClickAsync("Snapshot db");
        await user.ConfirmAsync("Took a snapshot of db.", "live2");
        await user.ClickAsync("Resize web");
        await user.ConfirmSizeAsync("Resized web to 10 GiB.", "+2G", "web will have 10 GiB.");
        await user.ChooseAsync("web", "Extend");
        await user.ConfirmSizeAsync("web has 3 GiB now.", "3G", "3 GiB");
        await user.ChooseAsync("web", "Compact");
        await user.ConfirmAsync("Compacted web.");
        await user.ChooseAsync("web", "Clone");
        await user.ConfirmAsync("Cloned web.");
        await user.ChooseAsync("web-copy", "Delete");
        await user.ConfirmAsync("Deleted web-copy", "web-copy");

        await Expect(user.Page.Locator("#finished th")).ToHaveTextAsync(
            ["clone web", "compact web", "resize web", "snapshot db@live2", "merge db@live1", "snapshot db@live1"]);
    }
}
