using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using static Microsoft.Playwright.Assertions;

namespace OvirtSpm.SpmNode.Tests.Web;

/// <summary>The sizes that users type into the web UI.</summary>
[Trait("suite", "product")]
public sealed class PageSizeTests : IClassFixture<Chromium>
{
    readonly Chromium chromium;
    readonly PagePool pool = new();

    public PageSizeTests(Chromium chromium)
    {
        (this.chromium, pool.Node.Writer) = (chromium, null);
        pool.Tasks.Work.SetResult(ScriptedNode.Volume);
    }

    [Fact]
    public async Task A_size_means_what_it_means_on_the_command_line_or_is_refused()
    {
        await using var served = await pool.ServeAsync();
        var user = new PageUser(await chromium.OpenAsync(served.Url));
        (string Typed, string Message)[] refused = [("2,5", "For GiB, write 2.5G."), ("50", "For GiB, write 50G."), ("much", "'much'")];
        foreach (var (typed, message) in refused)
        {
            await user.ClickAsync("Resize scratch");
            await user.ConfirmAsync(message, typed);
        }
        await user.ClickAsync("Resize scratch");
        await user.ConfirmSizeAsync("Enter more than the current size, 40 GiB.", "500M", "scratch will have 500 MiB.");
        await user.ClickAsync("Resize scratch");
        await user.ConfirmSizeAsync("Resized", "2T", "scratch will have 2 TiB.");
        await user.ClickAsync("New disk");
        await user.TypeAsync("#ask-name", "app");
        await user.TypeAsync("#ask-size", "60.5 GiB");
        await user.Page.Locator("#ask-choice").SelectOptionAsync(pool.Volumes[7].Volume);
        await Expect(user.Page.Locator("#ask-read")).ToHaveTextAsync("The disk will have 60.5 GiB.");
        await user.ConfirmAsync("Created");

        Assert.True(Changes() is
            [VolumeChange.Resize { VirtualSizeBytes: 2L << 40 }, CreateVolumeRequest { VirtualSizeBytes: 121L << 29 }]);
    }

    [Fact]
    public async Task A_resize_that_is_confirmed_before_its_size_is_shown_waits_for_another_confirmation()
    {
        await using var served = await pool.ServeAsync();
        var user = new PageUser(await chromium.OpenAsync(served.Url));
        var answer = new TaskCompletionSource();
        await user.Page.RouteAsync("**/live/size*", async route =>
        {
            await answer.Task;
            await route.ContinueAsync();
        });
        await user.ClickAsync("Resize scratch");
        await user.Page.Keyboard.TypeAsync("1T\n");

        answer.SetResult();

        await Expect(user.Page.Locator("#ask-read")).ToHaveTextAsync("scratch will have 1 TiB.");
        await Expect(user.Page.Locator("#ask-yes")).ToBeEnabledAsync();
        Assert.Empty(Changes());
        await user.ConfirmAsync("Resized");
    }

    ITaskRequest[] Changes()
    {
        lock (pool.Node.Asked)
        {
            return [.. pool.Node.Asked.OfType<ITaskRequest>()];
        }
    }
}
