using System.Text.Json.Nodes;
using OvirtSpm.EndToEnd.Availability;
using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Released;

/// <summary>Two hosts of the previous release, with systemd and libvirt, are upgraded one by one under guests in every state.</summary>
[Trait("suite", "libvirt")]
public sealed class GuestUpgradeTests
{
    const string States = "far=running marked=running plain=running saved=saved shut=stopped stopped=stopped unmarked=running";

    [Theory(Explicit = true)]
    [InlineData("block", true)]
    [InlineData("block", false)]
    [InlineData("file", true)]
    [InlineData("file", false)]
    public async Task No_guest_loses_a_write_or_ends_in_another_state_than_its_owner_left_it_in(string kind, bool isSpmFirst)
    {
        var previous = await ReleasedProgram.OfAsync(ReleasedProgram.Previous);
        await using var rack = await Rack.StartAsync(
            "fence_rack", "--io-timeout 3 --watchdog-timeout 10", restarts: true, kind: kind, systemd: true, program: previous);
        var (a, b) = (rack.A, rack.B);
        var guests = await CreateGuestsAsync(rack);
        var processes = await ProcessesAsync(rack);

        foreach (var host in isSpmFirst ? new[] { b, a } : [a, b])
        {
            Assert.Matches(@"pool version +2\b", await host.DoAsync("spm status"));
            await host.DoAsync($"sed -i 's,{previous},{CliSpm.Program},' /usr/local/bin/spm; systemctl restart spm-node");
            // The hosts have no watchdog, which is the only problem that may remain.
            await host.UntilAsync(
                "spm health >/run/health || [ $? = 1 ]; ! grep -v '^warning watchdog' /run/health | grep -E '^(warning|note restarting)'");
            await Task.WhenAll(guests["far"].RunsOnAsync(b), guests["marked"].RunsOnAsync(a), guests["unmarked"].RunsOnAsync(a));
            await guests["plain"].RunsOnAsync(a);
            Assert.Equal(processes, await ProcessesAsync(rack));
        }

        await b.UntilAsync("spm status | grep 'pool version *3'");
        // The previous release did not note a save in the guest's record, so the upgraded node does that within seconds.
        await b.UntilAsync("spm guest list --all | grep '^saved  *saved'");
        Assert.Equal(States, await StatesAsync(b));
        await b.DoAsync("spm guest start saved --on hosta");
        Assert.Contains("restored", await a.DoAsync("virsh domstate saved --reason"));
        await guests["saved"].RunsOnAsync(a);
        await guests["plain"].VerifyAsync(a, stops: 1);
        await guests["unmarked"].VerifyAsync(a, stops: 1);

        // The marks and the stops that the previous release has stored decide what the pool restarts.
        rack.SetFlag("hosta/broken");
        await a.PowerAsync("off");
        await Task.WhenAll(guests["marked"].RunsOnAsync(b), guests["saved"].RunsOnAsync(b));
        Assert.Equal("far marked saved", await b.DoAsync("virsh list --name | sort | xargs"));
        foreach (var name in new[] { "far", "marked", "saved" })
        {
            await guests[name].VerifyAsync(b, stops: 2);
        }
        foreach (var name in new[] { "stopped", "shut" })
        {
            await b.DoAsync($"spm guest start {name}");
            await guests[name].RunsOnAsync(b);
            await guests[name].VerifyAsync(b, stops: 2);
        }
    }

    static async Task<Dictionary<string, CountingGuest>> CreateGuestsAsync(Rack rack)
    {
        Dictionary<string, CountingGuest> guests = [];
        foreach (var name in new[] { "marked", "saved", "stopped", "shut", "far" })
        {
            var loader = name == "marked" ? CountingGuest.SeaBios : null;
            guests[name] = await CountingGuest.CreateAsync(rack, name, loader, then: $"spm guest register {name} --restart on");
            var host = name == "far" ? rack.B : rack.A;
            await host.DoAsync($"spm guest start {name}");
            await guests[name].RunsOnAsync(host);
        }
        guests["unmarked"] = await CountingGuest.CreateAsync(rack, "unmarked");
        guests["plain"] = await CountingGuest.CreateAsync(rack, "plain", then: "virsh start plain");
        await rack.A.DoAsync("virsh managedsave saved; virsh destroy shut; spm guest stop stopped --force");
        return guests;
    }

    static async Task<string> ProcessesAsync(Rack rack)
    {
        const string List = "cd /run/libvirt/qemu; grep . *.pid";
        return $"{await rack.A.DoAsync(List)}\n{await rack.B.DoAsync(List)}";
    }

    static async Task<string> StatesAsync(RackHost host)
    {
        var guests = JsonNode.Parse(await host.DoAsync($"{RackHost.Get}/definitions?all=true"))!.AsArray();
        return string.Join(' ', guests.Select(guest => $"{guest!["name"]}={guest["verdict"]!["state"]}").Order(StringComparer.Ordinal));
    }
}
