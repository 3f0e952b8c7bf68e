using System.Globalization;
using System.Text.RegularExpressions;

namespace OvirtSpm.EndToEnd.Availability;

[Trait("suite", "libvirt")]
public sealed class WholeGuestTests(ITestOutputHelper output)
{
    /// <summary>Writes the next sector of the second and then of the third disk, as long as the guest runs.</summary>
    const string Writer = """
        for ((n = 0; n < 30000; n++)); do
            [ ! -e /run/stop ] || break
            until [ "$(virsh domstate vm)" = running ]; do :; done
            for drive in 1 2; do
                virsh qemu-monitor-command vm --hmp \
                    "qemu-io -d /machine/peripheral/virtio-disk$drive/virtio-backend \"write -q -P 1 $((n * 512)) 512\""
            done
        done >/dev/null
        """;

    [Fact]
    public async Task H13_H33_a_guest_in_two_domains_is_saved_at_one_instant_and_reverted_as_a_whole()
    {
        await using var rack = await Rack.StartAsync(agent: null, next: "file");
        var (a, b) = (rack.A, rack.B);
        var guest = await CountingGuest.CreateAsync(rack, loader: CountingGuest.SeaBios, then: """
            spm disk create first 16M --domain main; spm disk create second 16M --domain next
            spm guest attach vm first; spm guest attach vm second; spm guest register vm; virsh start vm
            """);
        await guest.RunsOnAsync(a);
        var firmware = await guest.FirmwareAsync(a);
        var writer = a.DoAsync(Writer);

        var said = await b.DoAsync("spm snapshot create --guest vm --name before");
        await b.DoAsync("spm backup create --guest vm --to $RACK/remote");
        await a.DoAsync("spm backup create --guest vm --to $RACK/backup; touch /run/stop");
        await writer;

        output.WriteLine($"figure: a snapshot across two domains pauses the guest for {Regex.Match(said, @"\d+ ms").Value}");
        await AssertOneInstantAsync(a, "qemu-img convert -O raw $RACK/backup/*/$disk-*.qcow2 /run/out.raw");
        await AssertOneInstantAsync(b, "qemu-img convert -O raw $RACK/remote/*/$disk-*.qcow2 /run/out.raw");
        var later = await guest.ChangeFirmwareAsync(a, "later");
        Assert.Equal(later, await b.DoAsync("""
            set -o pipefail; spm backup create vm-disk --to $RACK/named >&2
            tar -xOf $RACK/named/*/*.tar nvram tpm/tpm2/tpm2-00.permall | md5sum
            """));
        Assert.Contains("on 'hosta'", await b.DoAsync("spm disk create added 1M --domain main; spm guest attach vm added"));
        await b.RefusedAsync("spm snapshot revert --guest vm before --yes", "spm guest stop vm");
        await b.DoAsync("spm guest stop vm --force; spm snapshot create --guest vm --name after");

        await b.DoAsync("spm snapshot revert --guest vm before --yes; spm disk info added");

        Assert.Matches(@"\nbefore .* complete +vm-disk, first, second$", await b.DoAsync("spm snapshot list --guest vm"));
        await AssertOneInstantAsync(b, "spm disk export $disk /run/out.raw --format raw --force >&2");
        Assert.DoesNotContain("vdd", await b.DoAsync("spm guest start vm; virsh domblklist vm"));
        Assert.Equal(firmware, await guest.InitialFirmwareAsync(b));
        Assert.DoesNotContain("@", await a.DoAsync("spm snapshot delete --guest vm before; spm disk list | grep -v @after"));
    }

    [Fact]
    public async Task H34_guests_are_cloned_spread_brought_back_and_deleted_from_one_host()
    {
        await using var rack = await Rack.StartAsync(agent: null, restarts: true);
        var (a, b) = (rack.A, rack.B);
        await CountingGuest.CreateAsync(rack, "golden", CountingGuest.SeaBios, then: """
            spm guest detach golden golden-disk; spm volume template golden-disk
            spm disk create root --template golden-disk; spm guest attach golden root
            """);
        await a.UntilAsync("spm health | grep \"guest 'golden' is not registered, so it would lose\"");
        await a.DoAsync("spm guest register golden; virsh desc golden --config edited");
        await b.UntilAsync("grep edited /var/lib/spm/guests/golden.xml");
        await a.DoAsync("virsh desc golden --config fresh");

        await b.DoAsync("spm guest clone golden web --restart; virsh desc web | grep fresh; virsh desc web --config latest");
        await b.DoAsync("spm guest start web --on hosta");

        Assert.Equal("latest", await a.DoAsync("virsh desc web"));
        Assert.Equal(
            await b.DoAsync("spm volume info root --json | grep -o '\"parent\": *\"[^\"]*'"),
            await b.DoAsync("spm volume info web-vda --json | grep -o '\"parent\": *\"[^\"]*'"));
        Assert.Matches(@"(?s)host +hosta.*restart +on.*vda +web-vda", await b.DoAsync("spm guest info web"));
        Assert.Matches(@"hosta .* 1 +32 MiB", await b.DoAsync("spm host list"));
        await b.UntilAsync("! virsh dominfo web");
        Assert.Contains("web: migrated, now on 'hostb'", await b.DoAsync("spm host evacuate hosta"));
        await b.UntilAsync("spm guest info web | grep '^ *host  *hostb'");
        Assert.Contains("1 of 1 guests moved", await b.DoAsync("spm host maintenance hosta off --bring-back --transport tcp"));
        Assert.Contains("migrated to 'hostb'", await a.DoAsync("spm guest migrate web"));
        await a.RefusedAsync("spm guest delete web --disks --yes", "spm guest stop web");

        await a.DoAsync("spm guest stop web --force; spm guest delete web --disks --yes");

        Assert.DoesNotContain("web", await b.DoAsync("virsh list --all; spm volume list; ls /var/lib/libvirt/qemu/nvram"));
        Assert.Matches("running on 'host[ab]'", await a.DoAsync("spm guest clone golden web --start"));
    }

    /// <param name="export">Writes <c>$disk</c> to <c>/run/out.raw</c>.</param>
    static async Task AssertOneInstantAsync(RackHost host, string export)
    {
        var bytes = await host.DoAsync($"for disk in first second; do {export}; tr -d '\\0' </run/out.raw | wc -c; done");
        var sectors = Array.ConvertAll(bytes.Split('\n'), count => int.Parse(count, CultureInfo.InvariantCulture) / 512);
        Assert.InRange(sectors[0], Math.Max(1, sectors[1]), sectors[1] + 1);
    }
}
