using OvirtSpm.Tools.Demo;

namespace OvirtSpm.Lab.Hosts;

/// <summary>A virtual host with two disks of its own, for volumes of LVM's thin pools. Stock tools judge what our program made of them.</summary>
internal sealed class LabThin(LabRun run, LabHost host) : IAsyncDisposable
{
    public const string First = "/dev/sda", Second = "/dev/sdb";

    /// <summary>Programs that end whoever called them, once they have done what they were told.</summary>
    private const string Deadly = "/run/deadly";

    public LabHost Host => host;

    public static async Task<LabThin> CreateAsync()
    {
        var run = LabRun.Create();
        try
        {
            Assert.SkipUnless(File.Exists("/usr/sbin/thin_check"), "no thin_check, which judges the metadata of pools (Debian package thin-provisioning-tools)");
            var host = await run.BootAsync(1, run.CreateLun("first", 2L << 30), run.CreateLun("second", 1L << 30));
            await host.DoAsync($$"""
                mkdir -p {{Deadly}}
                for tool in lvcreate lvchange lvremove lvrename lvextend; do
                    printf '%s\n' '#!/bin/bash' "/usr/sbin/$tool \"\$@\"; code=\$?" "[[ \"$tool \$*\" == \$DEADLY ]] && echo >>{{Deadly}}/met && [[ \$(wc -l <{{Deadly}}/met) -ge \$NTH ]] && kill -9 \$PPID" 'exit $code' >{{Deadly}}/$tool
                done
                chmod +x {{Deadly}}/*
                """);
            return new LabThin(run, host);
        }
        catch
        {
            await run.DisposeAsync();
            throw;
        }
    }

    /// <summary>A verb of the program, which must do it.</summary>
    public Task<string> SpmAsync(string arguments) => host.DoAsync($"{LabNode.Program} {arguments}");

    /// <summary>A verb that is killed as soon as this command of lvm2 has done its work.</summary>
    /// <param name="command">A pattern of bash for the whole line.</param>
    public async Task KillAsync(string command, string arguments)
    {
        var outcome = await RunDeadlyAsync(command, 1, arguments);
        Assert.True(outcome.ExitCode == 137, $"'{arguments}' was to be killed after '{command}', and ended with {outcome.ExitCode}: {outcome.Excerpt}");
        await CheckPoolAsync();
    }

    /// <summary>A verb is killed after its first command of lvm2, then after its second, and so on until it ends by itself.</summary>
    /// <remarks>lvremove does not count: each run begins with one, for what the run before it left.</remarks>
    /// <param name="check">A script that must succeed after each run.</param>
    public async Task KillAtEachStepAsync(string arguments, string check)
    {
        for (var (step, code) = (1, 137); code != 0; step++)
        {
            var outcome = await RunDeadlyAsync("!(lvremove*)", step, arguments);
            code = outcome.ExitCode;
            Assert.True(code == 137 || (code == 0 && step > 1), $"'{arguments}' ended with {code} in run {step}: {outcome.Excerpt}");
            await CheckPoolAsync();
            await host.DoAsync(check);
        }
    }

    private Task<ToolOutcome> RunDeadlyAsync(string command, int nth, string arguments) =>
        host.RunAsync($"rm -f {Deadly}/met; DEADLY='{command}' NTH={nth} PATH={Deadly}:$PATH {LabNode.Program} {arguments}");

    /// <summary>What the program says when it refuses.</summary>
    public async Task<string> RefusedAsync(string arguments)
    {
        var outcome = await host.RunAsync($"{LabNode.Program} {arguments}");
        Assert.True(outcome.ExitCode == 1, $"'{arguments}' was to be refused, and ended with {outcome.ExitCode}: {outcome.Excerpt}");
        return outcome.Excerpt;
    }

    /// <summary>The pool's metadata are whole, as it goes on.</summary>
    public async Task CheckPoolAsync() => await host.DoAsync("""
        set -e
        for pool in $(dmsetup ls | awk '/-tpool/ { print $1 }'); do
            dmsetup message $pool 0 reserve_metadata_snap
            thin_check -q -m /dev/mapper/${pool%-tpool}_tmeta
            dmsetup message $pool 0 release_metadata_snap
        done
        """);

    /// <summary>Of the logical volumes of a group, without the pool's own: name and type, then their tags.</summary>
    public async Task<IReadOnlyList<string>> VolumesAsync(string group, string fields = "lv_name,segtype") =>
        [.. (await host.DoAsync($"lvs --noheadings --separator ' ' -o {fields} {group}")).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Trim())];

    /// <summary>Both disks are empty again, by stock lvm2.</summary>
    public async Task ClearAsync() => await host.DoAsync("for group in $(vgs --noheadings -o vg_name); do vgremove -q -f -y $group || exit; done; wipefs -q -a /dev/sda /dev/sdb; rm -rf /run/spm*");

    public Task<string> SumAsync(string device) => host.DoAsync($"md5sum <{device}");

    public ValueTask DisposeAsync() => run.DisposeAsync();
}
