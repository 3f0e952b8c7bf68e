using System.Text.RegularExpressions;

namespace OvirtSpm.EndToEnd.Availability;

/// <summary>Hosts with real systemd and libvirt-guests are shut down, and boot again.</summary>
[Trait("suite", "libvirt")]
public sealed class OrderlyShutdownTests
{
    [Theory(Explicit = true)]
    [InlineData("shutdown")]
    [InlineData("suspend")]
    public async Task Marked_guests_return_in_their_order_and_the_stopped_one_stays_off(string onShutdown)
    {
        Assert.SkipUnless(File.Exists("/lib/systemd/systemd"), "systemd is not installed");
        await using var rack = await Rack.StartAsync("fence_rack", restarts: true, systemd: true);
        var (a, b) = (rack.A, rack.B);
        await File.WriteAllTextAsync(
            $"{rack.Folder}/libvirt-guests", $"ON_SHUTDOWN={onShutdown}\nON_BOOT=ignore\n", TestContext.Current.CancellationToken);
        Task<CountingGuest> CreateAsync(string name, string settings) => CountingGuest.CreateAsync(
            rack, name, obeysButton: true, then: $"spm guest register {name}; spm guest set {name} {settings}; spm guest start {name}");
        var last = await CreateAsync("app", "--restart on");
        await CreateAsync("db", "--restart on --order 2");
        await CreateAsync("dns", "--restart on --order 1");
        await CreateAsync("plain", "--restart off");
        await CreateAsync("stopped", "--restart on --autostart on");
        await b.DoAsync("spm guest stop stopped");

        foreach (var host in new[] { a, b })
        {
            await host.TypeAsync("systemctl poweroff");
            await Rack.UntilAsync($"{host.Name} is off", () => Task.FromResult(!File.Exists($"{rack.Folder}/{host.Name}/pid")));
        }
        await b.PowerAsync("on");
        await b.ReadyAsync();
        await a.PowerAsync("on");
        await last.RunsOnAsync(a);

        await b.UntilAsync("spm events --kind guest-restarted | grep \"'app'\"");
        var events = await b.DoAsync("spm events --kind guest-restarted");
        var started = Regex.Matches(events, "guest '([a-z]+)' was restarted on 'hosta' after a shutdown");
        Assert.Equal(["dns", "db", "app"], started.Select(one => one.Groups[1].Value));
        Assert.Equal("app db dns", await a.DoAsync("virsh list --name | sort | xargs"));
        Assert.Equal(onShutdown == "suspend" ? "running (restored)" : "running (booted)", await a.DoAsync("virsh domstate db --reason"));
        await b.UntilAsync($"! {RackHost.Get}/health | grep guest-interrupted");
        await last.VerifyAsync(a, stops: 2);
    }
}
