using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Manual;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>Runs the commands of docs/tutorial.md, and does what its text asks of the reader in between.</summary>
[Trait("suite", "libvirt")]
public sealed class TutorialTests(ITestOutputHelper output)
{
    /// <summary>What the simulated machines lack: KVM, a network for guests, and a terminal.</summary>
    const string BareMachine = "--virt-type qemu --nonetworks --graphics none --console none --noautoconsole";

    [Fact]
    public Task The_tutorial_leads_to_a_restored_backup_and_a_restarted_guest() => FollowAsync("file");

    [Fact(Explicit = true)]
    public Task The_tutorial_works_on_a_LUN() => FollowAsync("block");

    async Task FollowAsync(string kind)
    {
        Assert.SkipWhen(CliSpm.Native is null, "no native spm, which is what the tutorial's package has");
        await using var pool = await LibvirtPool.StartBareAsync(kind);
        await Task.WhenAll(new[] { pool.A, pool.B }.Select(async host =>
        {
            await host.PrepareAsync();
            await host.StartLibvirtAsync();
        }));
        await pool.A.DoAsync($"""
            cd {pool.Folder}; {(kind == "file" ? "mkdir" : "truncate -s 50G")} pool
            mkdir -p /var/lib/libvirt/boot /var/lib/usbutils; touch /var/lib/usbutils/usb.ids
            qemu-img create -f qcow2 cloud.qcow2 8M; qemu-io cloud.qcow2 -c 'write -P 1 0 1M'
            """);
        foreach (var example in ManualSection.Examples("tutorial.md"))
        {
            LibvirtHost[] hosts = example.Comment switch { "on both" => [pool.A, pool.B], "on host2" => [pool.B], _ => [pool.A] };
            foreach (var host in hosts)
            {
                await RunAsync(pool, host, example, isLun: kind == "block");
            }
        }
        Assert.Equal("running", await pool.A.DoAsync("virsh domstate web"));
        await pool.A.DoAsync("spm guest stop web --force");
        await pool.ActiveOnlyOnAsync(null);
        await pool.A.RefusedAsync("spm disk delete web --yes", "protected");
        await pool.A.DoAsync(IdleGuest.Verify("web", 1, 2, 4));
    }

    /// <summary>The firmware reboots at Ctrl-Alt-Del once it has started, which ends virt-install's first run.</summary>
    static async Task RebootAsync(LibvirtHost host)
    {
        var first = await host.DoAsync("virsh domid web");
        await host.UntilAsync("the guest has rebooted",
            $"""[ "$(virsh domid web)" != {first} ] || (virsh send-key web KEY_LEFTCTRL KEY_LEFTALT KEY_DELETE; sleep 2; false)""");
        await host.UntilAsync("the guest is back", "spm events --kind guest-restarted | grep 'after a reboot'");
        await host.WatchesAsync();
    }

    /// <remarks>The machines have no package, systemd, terminal, SSH or device-mapper, and the guest has no operating system.</remarks>
    async Task RunAsync(LibvirtPool pool, LibvirtHost host, Example example, bool isLun)
    {
        var command = example.Command.Replace("/dev/mapper/WWID", $"{pool.Folder}/pool").Replace("/backup", $"{pool.Folder}/backup")
            .Replace("host2", pool.B.Name).Replace("10G", "100M").Replace("+5G", "+50M");
        async Task TypeAsync(string line)
        {
            var printed = await host.DoAsync($"cd {pool.Folder}; {line}");
            output.WriteLine($"{host.Name}$ {example.Command}\n{printed}");
            example.AssertShows(printed);
        }
        static string Write(int mebibyte, int value) => IdleGuest.Write(0, mebibyte, value).Replace(" vm ", " web ");
        switch (command.Split(' '))
        {
            case ["apt", ..]:
                break;
            case ["spm", ("init" or "join") and var verb, ..]:
                await TypeAsync($"{command} --yes --watchdog none {(verb == "init" ? "--io-timeout 2 --watchdog-timeout 0" : "")}");
                await host.StartNodeAsync();
                await host.JoinedAsync();
                await host.KnowsTheSpmAsync();
                await pool.A.KnowsTheSpmAsync();
                break;
            case ["virt-install", ..]:
                await TypeAsync(!isLun ? $"{command} {BareMachine}"
                    : $"{command.Split("--disk")[0]} --disk none {BareMachine}; spm guest attach web web");
                await host.WatchesAsync();
                break;
            case ["spm", "guest", "register", ..]:
                await TypeAsync(command);
                await RebootAsync(host);
                break;
            case ["spm", "backup", "create", ..]:
                await TypeAsync($"{Write(1, 2)}; {command}; {Write(1, 3)}");
                break;
            case ["spm", "guest", "stop", _]:
                await TypeAsync($"{command} --force");
                await pool.ActiveOnlyOnAsync(null);
                await pool.B.RefusedAsync("spm disk delete web >&2", "guest 'web' on", "--yes");
                break;
            case ["spm", "host", "confirm-dead", var dead]:
                await pool.B.DoAsync(Write(2, 4));
                await pool.PowerOffSecondHostAsync();
                await host.UntilAsync("the first host is the SPM", $"spm host list | grep '{host.Name}  *spm'");
                await TypeAsync($"{command} --yes {dead}");
                break;
            case ["spm", "events", ..]:
                await host.UntilAsync("the guest has restarted", $"{command} | grep 'after a failure'");
                await TypeAsync(command);
                break;
            default:
                await TypeAsync(command);
                break;
        }
    }
}
