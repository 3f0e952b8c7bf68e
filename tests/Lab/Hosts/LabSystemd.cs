using OvirtSpm.Lab.Boot;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.Lab.Hosts;

/// <summary>systemd in a virtual host, as the first process of a PID namespace. Scripts run in that namespace.</summary>
internal sealed class LabSystemd(LabHost host) : ILabShell
{
    public string Share => host.Share;

    /// <summary>Starts the journal and none of the services that are enabled on the machine whose root the host borrows.</summary>
    /// <remarks>That machine's units of libvirt, wdmd and spm are removed, because they would run in place of the tests' own.</remarks>
    public static async Task<LabSystemd> BootAsync(LabHost host)
    {
        await host.DoAsync($"""
            set -e
            {LabKernel.Load([.. LabKernel.Files, .. LabKernel.Btrfs])}
            rm -rf /etc/systemd/system/* /lib/systemd/system/*.wants /etc/fstab /usr/sbin/policy-rc.d /etc/spm /var/lib/spm*
            rm -rf /lib/systemd/system/libvirt* /lib/systemd/system/virt* /lib/systemd/system/wdmd* /lib/systemd/system/spm-*
            printf '%032d\n' {host.Number} >/etc/machine-id
            mount -t cgroup2 cgroup2 /sys/fs/cgroup
            mkdir -p /dev/shm /etc/systemd/system.conf.d
            printf '%s\n' '[Manager]' "DefaultEnvironment=$(env | grep ^DOTNET_ | grep -v ^DOTNET_ROOT | xargs)" \
                DefaultTimeoutStartSec=10min DefaultTimeoutStopSec=10min >/etc/systemd/system.conf.d/emulation.conf
            container=lab setsid unshare --pid --fork --mount-proc /lib/systemd/systemd --unit=systemd-journald.service \
                </dev/null >/dev/null 2>&1 &
            until [ -S /run/systemd/journal/stdout ]; do sleep 1; done
            cat /proc/$!/task/$!/children >/run/systemd.pid
            """);
        return new LabSystemd(host);
    }

    public Task<ToolOutcome> RunAsync(string script, TimeSpan? patience = null) => host.RunAsync(
        $"[ -n \"$inside\" ] || exec env inside=1 nsenter --target $(cat /run/systemd.pid) --pid --mount sh \"$0\"\n{script}", patience);

    /// <summary>The script stops at its first failing command. The failure shows that command and the journal.</summary>
    public async Task<string> DoAsync(string script, TimeSpan? patience = null)
    {
        var outcome = await RunAsync($"set -ex\n{script}", patience);
        if (outcome.ExitCode != 0)
        {
            Assert.Fail(
                $"{outcome.Errors}\n{(await RunAsync("journalctl --no-pager --lines 60 _TRANSPORT=stdout _TRANSPORT=journal")).Output}");
        }
        return outcome.Output;
    }
}
