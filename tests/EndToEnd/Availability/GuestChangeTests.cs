namespace OvirtSpm.EndToEnd.Availability;

/// <summary>Every change is typed on the other host, and judged by libvirt and by the guest's own counter.</summary>
[Trait("suite", "libvirt")]
public sealed class GuestChangeTests
{
    const string Hardware = "virsh dominfo vm | grep -E '^(CPU.s.|Max memory)' | tr -dc '0-9 ' | xargs";

    [Fact]
    public async Task A_guest_gets_other_hardware_and_another_name_and_keeps_its_data_firmware_and_snapshots()
    {
        await using var rack = await Rack.StartAsync(agent: null, next: "file");
        var (a, b) = (rack.A, rack.B);
        var guest = await CountingGuest.CreateAsync(rack, loader: CountingGuest.SeaBios, then: """
            spm disk create vm-data 16M --domain next; spm guest attach vm vm-data
            echo "<interface type='user'><mac address='52:54:00:00:00:07'/></interface>" | virsh attach-device vm /dev/stdin --config
            spm guest register vm; virsh start vm
            """);
        await guest.RunsOnAsync(a);

        await ChangeHardwareAsync(guest, a, b);
        await b.DoAsync("spm snapshot create --guest vm --name before; spm guest clone vm one two --snapshot before");
        await b.DoAsync("echo '<domain type=\"qemu\"><name>own</name><memory>32768</memory><os><type>hvm</type></os></domain>' >/run/own");
        await b.RefusedAsync("virsh define /run/own; spm guest clone vm three own --snapshot before", "on 'hostb', libvirt has another");
        await guest.RunsOnAsync(a);
        await b.DoAsync("spm disk export one-vda /run/one --format raw; spm disk export vm-disk@before /run/vm --format raw");
        await b.DoAsync("cmp /run/one /run/vm");
        await b.RefusedAsync("spm guest rename vm shop", "spm guest stop vm");
        await b.DoAsync("spm guest set vm --autostart on --order 3; spm guest stop vm --force");
        var firmware = await guest.FirmwareAsync(a);
        await b.RefusedAsync("spm guest rename vm one", "another guest named 'one'");

        await b.DoAsync("spm guest rename vm shop");

        Assert.DoesNotMatch(@"\bvm\b|vm_", await a.DoAsync("virsh list --all; ls /var/lib/libvirt/qemu/nvram; spm disk list"));
        Assert.DoesNotMatch(@"\bvm\b", await b.DoAsync("virsh list --all; spm guest list --all"));
        Assert.Matches("(?s)autostart +on.*order +3.*shop-disk.*shop-data.*before.*complete", await b.DoAsync("spm guest info shop"));
        await a.UntilAsync("virsh dominfo shop | grep 'Autostart: *enable'");
        var renamed = new CountingGuest(rack, "shop");
        await b.DoAsync("spm guest start shop; spm guest clone shop vm --snapshot before --start");
        await renamed.RunsOnAsync(b);
        Assert.Equal(firmware, await renamed.InitialFirmwareAsync(b));
        await b.DoAsync("spm guest stop shop --force; spm snapshot revert --guest shop before --yes; spm guest start shop");
        await renamed.RunsOnAsync(b);
    }

    static async Task ChangeHardwareAsync(CountingGuest guest, RackHost a, RackHost b)
    {
        await a.DoAsync("virsh desc vm --config edited");
        Assert.Equal("true false", await ChangesAsync(b, "set vm --memory 48M --cpus 2"));
        Assert.Equal("1 32768", await a.DoAsync(Hardware));
        Assert.Matches(
            "(?s)memory +32 MiB, and 48 MiB from its next start.*cpus +1, and 2 from.*mac +52:54:00:00:00:07.*addresses +no agent",
            await b.DoAsync("spm guest info vm"));
        Assert.Matches("vm +running +hosta +52:54:00:00:00:07 +no agent", await b.DoAsync("spm guest list --addresses"));
        await b.RefusedAsync("spm guest set vm --cpus 4000", "libvirt rejects");
        await b.RefusedAsync("spm guest set vm --memory 4096", "4096M");
        Assert.Contains("no host has more than", await b.DoAsync("spm guest set vm --memory 60T 2>&1"));

        // Neither a save nor a migration may lose the guest or its pending change.
        await a.DoAsync("virsh managedsave vm; spm guest set vm --memory 64M; spm guest start vm");
        await b.DoAsync("spm guest migrate vm --to hostb; spm guest migrate vm --to hosta");
        await guest.RunsOnAsync(a);
        Assert.Equal("1 32768", await a.DoAsync(Hardware));

        Assert.Equal("true false", await ChangesAsync(b, "stop vm --force"));
        Assert.Equal("true false", await ChangesAsync(b, "start vm --on hosta"));
        Assert.Equal("false false", await ChangesAsync(a, "register vm"));
        Assert.Equal(("2 65536", "edited"), (await a.DoAsync(Hardware), await a.DoAsync("virsh desc vm")));
    }

    /// <returns>The field <c>changed</c> of a command and of its repetition.</returns>
    static Task<string> ChangesAsync(RackHost host, string command) => host.DoAsync(
        $"set -o pipefail; for run in 1 2; do spm guest {command} --json; done | grep -oP '\"changed\": *\\K\\w+' | xargs");
}
