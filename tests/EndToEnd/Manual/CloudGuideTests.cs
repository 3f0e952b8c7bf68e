using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Libvirt;

namespace OvirtSpm.EndToEnd.Manual;

/// <summary>Follows docs/guides/cloud-images.md.</summary>
[Trait("suite", "libvirt")]
public sealed class CloudGuideTests(ITestOutputHelper output)
{
    const string Guide = "guides/cloud-images.md";
    const string BareMachine = "--virt-type qemu --network user --graphics none --noautoconsole";

    [Fact]
    public async Task Each_clone_gets_a_serial_of_its_own_and_one_with_a_fixed_address_stays_off()
    {
        await using var reader = await StartAsync("qemu-img create -f qcow2 cloud.qcow2 8M", "--memory 32 --metadata title=Original");
        var (a, b) = (reader.Pool.A, reader.Pool.B);
        reader.On("spm guest clone", (host, command) => reader.DoAsync(host, command.Replace("..10", "..2", StringComparison.Ordinal)));

        await reader.FollowAsync("cloud-images");

        foreach (var name in new[] { "web1", "web2" })
        {
            var guest = JsonNode.Parse(await b.DoAsync($"spm guest info {name} --json"))!["guest"]!;
            var host = $"{guest["host"]}" == a.Name ? a : b;
            var qemu = await host.DoAsync($"tr '\\0' ' ' </proc/$(cat /run/libvirt/qemu/{name}.pid)/cmdline; virsh dumpxml {name}");
            Assert.Contains($"serial=ds=nocloud;h={name};i={guest["uuid"]};dsmode=net", qemu);
            Assert.DoesNotContain("<title>", qemu);
            Assert.True((bool)guest["restart"]!);
        }
        Assert.Equal("1", await a.DoAsync("spm disk list | grep -c seed"));
        Assert.DoesNotContain("warning", await reader.DoAsync(b, "spm backup create --guest web1 --auto --to backup"));
        var again = JsonNode.Parse(await b.DoAsync("spm guest clone base web1 web2 --restart --start --if-absent --json"))!;
        Assert.False((bool)again["changed"]!);
        await AssertFixedAddressAsync(reader);
    }

    [Fact(Explicit = true)]
    public async Task Real_cloud_init_makes_each_clone_a_new_machine_and_a_rename_does_not()
    {
        var image = Environment.GetEnvironmentVariable("SPM_CLOUD");
        Assert.SkipWhen(image is null, "a Debian image with cloud-init: './spm test soak' builds one with debootstrap, in SPM_CLOUD");
        await using var reader = await StartAsync($"cp {image}/* .; sed -i 's/^packages.*/locale: false/' user-data",
            "--memory 512 --boot \"kernel=$PWD/vmlinuz,initrd=$PWD/initrd,kernel_args=root=/dev/vda rw console=ttyS0\"");
        var host = reader.Pool.A;
        await reader.FollowAsync("cloud-images", "Create the original");
        await host.DoAsync("spm guest set base --hosts hosta; spm guest start base");
        var original = await IdentityOfAsync(host, "base");
        await InGuestAsync(host, "base", Assert.Single(ManualSection.Blocks(Guide, "Prepare an original that has run")));

        Assert.DoesNotContain("warning", await host.DoAsync("spm guest stop base; spm guest clone base web1 web2 --start 2>&1"));

        string[][] machines = [original, await IdentityOfAsync(host, "web1"), await IdentityOfAsync(host, "web2")];
        Assert.Equal(["web1", "web2"], machines[1..].Select(machine => machine[0]));
        Assert.All(Enumerable.Range(0, 3), part => Assert.Distinct(machines.Select(machine => machine[part])));
        await reader.Pool.B.UntilAsync("both agents answer", "[ $(spm guest list --addresses | grep -c ' 10.0.2.15') = 2 ]");
        Assert.Contains("virsh -c qemu+ssh://192.0.2.1/system console web1", await reader.Pool.B.DoAsync("spm guest info web1"));

        await host.DoAsync("spm guest stop web2; spm guest rename web2 shop; spm guest start shop");
        var renamed = await IdentityOfAsync(host, "shop");
        Assert.Equal(["shop", .. machines[2][1..]], renamed);

        await ExecuteAsync(host, "shop", "sleep 1; kill -STOP $PPID");
        await host.UntilAsync("the agent is silent", "spm guest list --addresses | grep '^shop.*no answer'");
        var plain = await TimeAsync(reader.Pool.B, "spm guest list --all");
        var delayed = await TimeAsync(reader.Pool.B, "spm guest list --addresses | grep '^shop.*no answer'");
        output.WriteLine($"figure: the list takes {plain.TotalSeconds:0.00} s, and {delayed.TotalSeconds:0.00} s with a silent agent");
    }

    static async Task AssertFixedAddressAsync(GuideReader reader)
    {
        var host = reader.Pool.B;
        await reader.DoAsync(host, """
            echo '{version: 2, ethernets: {eth0: {addresses: [192.0.2.9/24]}}}' >network
            cloud-localds --network-config network fixed.iso user-data; spm disk import fixed.iso --format raw --name fixed
            spm guest detach base seed; spm guest attach base fixed --cdrom
            """);
        await host.RefusedAsync("spm guest clone base db --restart --start", "fixed address", "neither started nor marked");
        await host.RefusedAsync("spm guest clone base db --restart --start --if-absent", "neither started nor marked");
        Assert.Matches("(?s)state +stopped.*restart +off", await host.DoAsync("spm guest info db"));
        await host.DoAsync("spm guest detach db sda; spm guest attach db seed --read-only");
        await host.DoAsync("spm guest clone base db --restart --start --if-absent");
        Assert.Matches("(?s)state +(starting|running).*restart +on", await host.DoAsync("spm guest info db"));
    }

    /// <param name="prepare">Creates <c>cloud.qcow2</c>.</param>
    /// <param name="options">For virt-install.</param>
    static async Task<GuideReader> StartAsync(string prepare, string options)
    {
        Assert.SkipUnless(CliTool.Exists("cloud-localds"), "cloud-localds: it writes the seed (Debian package cloud-image-utils)");
        var reader = await GuideReader.StartAsync(isLun: false);
        try
        {
            await reader.CreatePoolAsync();
            foreach (var host in new[] { reader.Pool.A, reader.Pool.B })
            {
                // virt-install gives the guest a console.
                await host.DoAsync("mount -t devpts -o ptmxmode=0666 none /dev/pts; ln -sf pts/ptmx /dev/ptmx");
            }
            var userData = ManualSection.Blocks(Guide).First(block => block.StartsWith('#'));
            await File.WriteAllTextAsync($"{reader.Pool.Folder}/user-data", userData);
            await reader.DoAsync(reader.Pool.A, $"mkdir -p /var/lib/usbutils; touch /var/lib/usbutils/usb.ids; {prepare}");
            reader.On("cloud-localds", reader.DoAsync);
            reader.On("virt-install", (host, command) => reader.DoAsync(host, $"{command} {BareMachine} {options}"));
            return reader;
        }
        catch
        {
            await reader.DisposeAsync();
            throw;
        }
    }

    /// <returns>The host name, the machine id and an SSH host key, once cloud-init has finished.</returns>
    static async Task<string[]> IdentityOfAsync(LibvirtHost host, string guest)
    {
        // Under emulation, a boot takes longer than the usual limit.
        host.Patience = TimeSpan.FromMinutes(15);
        await host.DoAsync($"until virsh guestinfo {guest} --hostname 2>&1; do sleep 3; done");
        const string Script = "cloud-init status -wl >&2; hostname; cat /etc/machine-id; cut -c13-80 /etc/ssh/*ed25519*.pub";
        var identity = (await InGuestAsync(host, guest, Script)).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        TestContext.Current.TestOutputHelper?.WriteLine($"{guest}: {string.Join(' ', identity)}");
        Assert.Equal(3, identity.Length);
        return identity;
    }

    static async Task<string> InGuestAsync(LibvirtHost host, string guest, string script)
    {
        var status = new JsonObject { ["pid"] = await ExecuteAsync(host, guest, script) };
        JsonNode? ended = null;
        await Availability.Rack.UntilAsync("the script in the guest has ended", async () =>
            (bool)(ended = await AskAgentAsync(host, guest, "guest-exec-status", status.DeepClone()))["exited"]!);
        TestContext.Current.TestOutputHelper?.WriteLine(Encoding.UTF8.GetString(Convert.FromBase64String($"{ended!["err-data"]}")));
        Assert.Equal(0, (int)ended!["exitcode"]!);
        return Encoding.UTF8.GetString(Convert.FromBase64String($"{ended["out-data"]}"));
    }

    /// <returns>The script's process id.</returns>
    static async Task<int> ExecuteAsync(LibvirtHost host, string guest, string script)
    {
        var arguments = new JsonObject { ["path"] = "/bin/sh", ["arg"] = new JsonArray("-ec", script), ["capture-output"] = true };
        return (int)(await AskAgentAsync(host, guest, "guest-exec", arguments))["pid"]!;
    }

    static async Task<JsonNode> AskAgentAsync(LibvirtHost host, string guest, string command, JsonNode arguments)
    {
        var request = new JsonObject { ["execute"] = command, ["arguments"] = arguments }.ToJsonString();
        return JsonNode.Parse(await host.DoAsync($"virsh qemu-agent-command {guest} --timeout 60 '{request}'"))!["return"]!;
    }

    static async Task<TimeSpan> TimeAsync(LibvirtHost host, string command)
    {
        var watch = Stopwatch.StartNew();
        await host.DoAsync(command);
        return watch.Elapsed;
    }
}
