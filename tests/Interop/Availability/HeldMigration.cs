using OvirtSpm.Interop.Cli;

namespace OvirtSpm.Interop.Availability;

/// <summary>A migration of the guest <c>vm</c>, which stays in a chosen phase until it is released.</summary>
sealed class HeldMigration(RackHost from, RackHost to, CountingGuest guest)
{
    public const string Prepare = "prepare", Copy = "copy", Switchover = "switchover", Written = "written";

    /// <summary>Gives the guest a second monitor, through which it can be resumed without libvirt.</summary>
    public const string AddMonitor = """
        monitor='<commandline xmlns="http://libvirt.org/schemas/domain/qemu/1.0">'
        monitor+='<arg value="-monitor"/><arg value="tcp:127.0.0.1:4444,server=on,wait=off"/></commandline>'
        virsh dumpxml vm | sed "s|</domain>|$monitor&|" | virsh define /dev/stdin
        """;

    const string Libvirtd = "$(cat /run/libvirtd.pid)";

    /// <summary>The command, which is typed on the source.</summary>
    public Task<CliResult> Command { get; private set; } = null!;

    /// <summary>A command that fills the guest's memory above its first megabytes with random bytes.</summary>
    public static string Fill(int guestMiB, int randomMiB) => $$"""
        pid=$(cat /run/libvirt/qemu/vm.pid)
        while IFS='- ' read -r start end _; do (( 16#$end - 16#$start != {{guestMiB}} << 20 )) || break; done </proc/$pid/maps
        dd if=/dev/urandom of=/proc/$pid/mem bs=1M count={{randomMiB}} seek=$(( 16#$start + (4 << 20) )) oflag=seek_bytes \
            iflag=fullblock conv=notrunc status=none
        """;

    public async Task BeginAsync(string phase, string options = "")
    {
        await from.DoAsync($"{Fill(32, 24)}\nvirsh migrate-setspeed vm 1");
        await to.DoAsync($$"""
            rm -f /run/held; {{(phase == Prepare ? "touch /run/hold" : "")}}
            """);
        Command = from.TypeAsync($"spm guest migrate vm --to {to.Name} {options}");
        if (phase == Prepare)
        {
            await to.UntilAsync("test -e /run/held");
            return;
        }
        await from.UntilAsync("virsh domjobinfo vm | grep 'Memory processed'");
        if (phase == Copy)
        {
            return;
        }
        await to.DoAsync($"kill -STOP {Libvirtd}");
        await from.UntilAsync("virsh migrate-setspeed vm 1000 || true; virsh domstate vm --reason | grep 'paused (migrating)'");
        await to.UntilAsync($"{Ask("info migrate")} | grep 'status: completed'");
        if (phase == Written)
        {
            await Task.WhenAll(guest.RunsOnAsync(to), to.DoAsync(Ask("cont")));
        }
    }

    public async Task ReleaseAsync()
    {
        await to.TypeAsync($"rm -f /run/hold; kill -CONT {Libvirtd}");
        await from.TypeAsync("timeout 3 virsh migrate-setspeed vm 1000");
    }

    static string Ask(string command) => $"""
        exec 3<>/dev/tcp/127.0.0.1/4444; printf '%s\n' '{command}' 'info status' >&3; sed '/^VM status/q' <&3
        """;
}
