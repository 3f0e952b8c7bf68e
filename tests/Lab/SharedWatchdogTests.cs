using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>R21 with two domains on LUNs, under the package's units and Debian's wdmd.</summary>
[Trait("suite", "lab-block")]
public class SharedWatchdogTests(ITestOutputHelper output)
{
    const int IoSeconds = 5, TakeoverSeconds = 8 * IoSeconds + 60;

    static readonly TimeSpan Patience = 3 * LabWait.Patience;

    [Theory(Explicit = true)]
    [InlineData("second")]
    public async Task A_hanging_write_in_one_domain_resets_the_host_and_lost_storage_or_a_crash_does_not(string hanging)
    {
        var sanlock = Environment.GetEnvironmentVariable("SPM_SANLOCK");
        Assert.SkipWhen(sanlock is null, "sanlock: its package has wdmd; ./spm test unpacks it");
        await using var run = LabRun.Create();
        LabLun[] luns = [run.CreateLun("main", 12L << 30), run.CreateLun("second", 12L << 30), run.CreateLun("local", 12L << 30)];
        var (machine, host) = await PackageUnitTests.InstallAsync(run, luns);
        await PackageUnitTests.RunAsync("cp", "-a", Path.GetFullPath($"{sanlock}/../../.."), $"{host.Share}/sanlock");
        await host.DoAsync($"""
            export SPM_DOMAIN_TIMEOUT=120
            cp -a {host.Share}/sanlock/usr/sbin/wdmd /usr/sbin
            cp -a {host.Share}/sanlock/usr/lib/. {host.Share}/sanlock/lib/. /usr/lib
            groupadd -f sanlock
            systemctl set-environment SPM__WARMUP=false SPM__MESSAGES=http
            mkdir -p /dev/disk/by-id
            ln -s ../../sda /dev/disk/by-id/wwn-0x5000000000000001
            ln -s ../../sdb /dev/disk/by-id/wwn-0x5000000000000002
            ln -s watchdog /dev/chosen
            spm init --domain /dev/disk/by-id/wwn-0x5000000000000001 --address 127.0.0.1 --io-timeout {IoSeconds} --yes \
                --watchdog /dev/chosen
            spm domain attach second --domain /dev/disk/by-id/wwn-0x5000000000000002 --create --yes
            [ $(grep -l '"wdmd"' /etc/spm/node.json /etc/spm/domains/second.json | wc -l) = 2 ]
            grep /dev/chosen /proc/$(systemctl show --value -p MainPID wdmd)/cmdline
            grep 0x5000000000000002 /etc/lvm/lvmlocal.conf
            until [ $(wdmd --dump | grep -c 'name spm') = 2 ]; do sleep 3; done
            """, Patience);
        await host.DoAsync("""
            export SPM_DOMAIN_TIMEOUT=120
            spm domain attach fast --domain /srv/fast --create --kind btrfs --device /dev/sdc --yes
            for unit in spm-gateway spm-node spm-node@second spm-local@fast wdmd; do systemctl is-enabled $unit; done
            spm volume create db --size 1G --domain second --url 127.0.0.1
            qemu-io -f qcow2 -c 'write -P 1 0 1M' "$(spm volume attach db)"
            spm volume detach db
            spm domain detach fast
            [ "$(systemctl is-active spm-local@fast)" = inactive ]
            """, Patience);

        // The whole control group, twice, which leaves only systemd's store; then a stop of the unit, which leaves only the keeper.
        await CrashAsync(host, "spm-node", "systemctl kill -s KILL $unit");
        await CrashAsync(host, "spm-node", "systemctl kill -s KILL $unit");
        await CrashAsync(host, "spm-node@second",
            "kill -STOP $old; systemctl stop --no-block $unit; kill -KILL $old; systemctl stop $unit; systemctl start $unit");

        await machine.SetPathAsync(luns.First(lun => lun.Name != hanging), LabPathState.Failing);
        await host.DoAsync("systemctl restart spm-gateway");
        await Task.Delay(TimeSpan.FromSeconds(TakeoverSeconds + 2 * IoSeconds));
        await host.DoAsync("[ $(wdmd --dump | grep -c 'name spm') = 1 ]");

        // One more write passes before the path holds them, and it may be a renewal.
        var held = luns.Single(lun => lun.Name == hanging);
        var lockspace = new LabLockspace(held);
        Assert.True(await lockspace.RenewsAsync(Patience), "the node does not renew its host record");
        var lastRenewal = lockspace.LastRenewalAsync(silence: TimeSpan.FromSeconds(8 * IoSeconds));
        await machine.SetPathAsync(held, LabPathState.HoldingWrites);
        await host.DoAsync($$"""
            curl -s -H content-type:application/json -d '{"warnPercent":80}' 127.0.0.1:7400/v1/domains/{{hanging}}/space >/dev/null 2>&1 &
            """);
        var renewed = await lastRenewal;
        await machine.ResetByItselfAsync(Patience);

        var seconds = renewed.Elapsed.TotalSeconds;
        output.WriteLine($"figure: reset {seconds:0.0} s after the last renewal in '{hanging}'; other hosts wait {TakeoverSeconds} s");
        // The test sees the reset only when QEMU has exited, for which it allows T.
        Assert.InRange(seconds, 8 * IoSeconds, TakeoverSeconds + IoSeconds);
    }

    /// <summary>Returns when the node is SPM again, and wdmd has no client of the killed process.</summary>
    static Task<string> CrashAsync(LabSystemd host, string unit, string kill) => host.DoAsync($"""
        unit={unit}
        old=$(systemctl show --value -p MainPID $unit)
        wdmd --dump | grep "^client .* pid $old "
        {kill}
        while wdmd --dump | grep "^client .* pid $old "; do sleep 3; done
        until [ $(wdmd --dump | grep -c 'name spm') = 2 ]; do sleep 3; done
        until [ $(systemctl show --value -p NFileDescriptorStore $unit) = 1 ]; do sleep 3; done
        """, Patience);
}
