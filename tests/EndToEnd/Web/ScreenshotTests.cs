using OvirtSpm.EndToEnd.Availability;
using OvirtSpm.SpmNode.Tests.Web;
using static Microsoft.Playwright.Assertions;

namespace OvirtSpm.EndToEnd.Web;

/// <summary>Takes README's screenshot. To use it, copy <c>.build/tests/web-ui.png</c> to <c>docs</c>.</summary>
[Trait("suite", "libvirt")]
public sealed class ScreenshotTests(Chromium chromium) : IClassFixture<Chromium>
{
    [Fact(Explicit = true)]
    public async Task The_screenshot_shows_a_healthy_pool_with_registered_guests()
    {
        await using var rack = await Rack.StartAsync(agent: null, restarts: true, kind: "file");
        var guest = await CountingGuest.CreateAsync(rack, "db", then: """
            spm guest register db --restart on; spm guest set db --memory 1G; spm disk resize db-disk 100G
            spm guest clone db web mail --restart; spm guest clone db test
            spm guest start db; spm guest start web --on hostb; spm guest start mail --on hostb
            """);
        await guest.RunsOnAsync(rack.A);
        await rack.A.DoAsync("spm snapshot create --guest db --name before-update");
        foreach (var host in new[] { rack.A, rack.B })
        {
            await host.DoAsync("spm backup create --all --auto --to $RACK/backup");
        }
        await rack.A.UntilAsync("spm health && curl -fsk https://192.0.2.1:7400/");
        using var port = new RackPort(rack, rack.A);
        var user = new PageUser(await chromium.OpenAsync(port.Url));
        await user.Page.SetViewportSizeAsync(1240, 860);

        await user.LogInAsync(await rack.A.DoAsync("spm access add alice --role admin"));

        await Expect(user.Row("web")).ToContainTextAsync("restartrunninghostb");
        await Expect(user.Button("Stop guest db")).ToBeEnabledAsync();
        await Expect(user.Page.GetByText("All is well")).ToBeVisibleAsync();
        await user.Page.ScreenshotAsync(new() { Path = Clone.At(".build/tests/web-ui.png") });
    }
}
