using OvirtSpm.Contracts;
using OvirtSpm.SpmNode;
using OvirtSpm.Storage.Files;

namespace OvirtSpm.Lab.Hosts;

/// <summary>A domain on a share. It has one disk: a volume, and a snapshot of it above.</summary>
/// <remarks>Made on this machine, and copied to the server: each verb takes half a minute under emulation.</remarks>
internal sealed class LabDomain
{
    private const string Moments = "/srv/moments";

    private readonly LabRun _run;
    private readonly LabShare _share;
    private readonly string _uuid;

    private LabDomain(LabShare share, string uuid) => (_run, _share, _uuid) = (share.Run, share, uuid);

    public string Below { get; } = $"{Guid.NewGuid()}";

    public string Top { get; } = $"{Guid.NewGuid()}";

    /// <summary>Where clients have it.</summary>
    public string Mounted => $"{LabClient.Mounted}/{_uuid}";

    public string Exported => $"{LabShare.Exported}/{_uuid}";

    public static async Task<LabDomain> CreateAsync(LabShare share)
    {
        var uuid = Guid.NewGuid();
        var (domain, parent) = (new LabDomain(share, $"{uuid}"), Directory.CreateDirectory(share.Run.At($"made-{uuid}")).FullName);
        var place = await DirectoryKind.CreateAsync(
            parent, new FileDomainOptions(uuid, IoTimeoutSeconds: 1, Type: "NFS", Source: "server:/"));
        await using (var pool = StorageKinds.Find(place).OpenOffline(wait: false))
        {
            var below = await pool.AskAsync(new CreateVolumeRequest(domain.Below, null, 64 << 20, "cow", "below"));
            await domain.ToolAsync("qemu-io", "-c", "write -q -P 1 0 2M", FileOf(place, below));
            var top = await pool.AskAsync(new CreateVolumeRequest(domain.Top, null, 0, "cow", "top", Parent: domain.Below));
            await domain.ToolAsync("qemu-io", "-c", "write -q -P 2 1M 2M", FileOf(place, top));
        }
        var archive = Path.Combine(share.Server.Share, $"{uuid}.tar");
        await domain.ToolAsync("tar", "-cSf", archive, "-C", parent, ".");
        await share.Server.DoAsync($"tar -xf {archive} -C {LabShare.Exported}");
        return domain;
    }

    /// <summary>Copies the domain, on the server, whenever a verb has changed it. Meanwhile the verb stands still.</summary>
    /// <param name="until">A condition of the shell, asked in the domain's directory: the verb is left as it is then, stopped.</param>
    /// <returns>The copies, on this machine. What they have is what a successor would find if the verb had been killed then.</returns>
    public async Task<IReadOnlyList<string>> CopyMomentsAsync(LabVerb verb, string until = "false")
    {
        var (archive, copies) = (Path.Combine(_share.Server.Share, $"moments-{Guid.NewGuid():N}.tar"), Directory.CreateDirectory(_run.At($"moments-{Guid.NewGuid():N}")).FullName);
        await _share.Server.DoAsync($"""
            rm -rf {Moments}
            mkdir {Moments}
            cd {Exported}
            until [ -s {verb.PidFile} ]; do sleep 0.1; done
            pid=$(cat {verb.PidFile})
            moment=100
            while [ -e /proc/$pid/exe ]; do
                [ "$(ls -liR images dom_md/spm.d)" = "$seen" ] && sleep 0.02 && continue
                kill -STOP $pid || break
                # What it had asked the server for is done.
                while grep -L '^State:.T' /proc/$pid/task/*/status | grep -q .; do :; done
                seen=$(ls -liR images dom_md/spm.d)
                moment=$((moment + 1))
                cp -a . {Moments}/$moment
                {until} && break
                kill -CONT $pid
            done
            tar -cSf {archive} -C {Moments} .
            """);
        await ToolAsync("tar", "-xf", archive, "-C", copies);
        return [.. Directory.EnumerateDirectories(copies).Order(StringComparer.Ordinal)];
    }

    /// <summary>As it is on the server now, on this machine.</summary>
    public async Task<string> CopyAsync()
    {
        var (archive, copy) = (Path.Combine(_share.Server.Share, $"copy-{Guid.NewGuid():N}.tar"), Directory.CreateDirectory(_run.At($"copy-{Guid.NewGuid():N}")).FullName);
        await _share.Server.DoAsync($"tar -cSf {archive} -C {Exported} .");
        await ToolAsync("tar", "-xf", archive, "-C", copy);
        return copy;
    }

    /// <summary>Every name below the disks and the SPM's folders, and what the texts say.</summary>
    public Task<string> NamesAsync() => _share.Server.DoAsync($"cd {Exported} && find images dom_md/spm.d -path '*/use/*' -prune -o -print | sort && cat dom_md/spm.conf images/*/*.meta");

    /// <summary>Another host takes a copy over and works on. The disk reads as before, and every volume is whole or was never there.</summary>
    public async Task SucceedAsync(string copy)
    {
        await using var pool = StorageKinds.Find(copy).OpenOffline(wait: true);
        await pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 20, "cow", "after"));
        var volumes = await pool.AskAsync(new ListVolumesRequest());
        Assert.All(volumes, volume => Assert.True(volume is { State: "ready", Problems: [] }, $"{copy}: {volume}"));
        Assert.Empty((await pool.AskAsync(new GarbageRequest(Collect: false))).Items);
        var check = await pool.AskAsync(new CheckDomainRequest());
        Assert.True(check.Ok, $"{copy}: {string.Join('\n', check.Findings)}");
        foreach (var volume in volumes)
        {
            // 3: clusters that were taken for a write which did not come, and nothing worse.
            var (code, said) = await RunAsync("qemu-img", "check", "-q", FileOf(copy, volume));
            Assert.True(code is 0 or 3, $"{copy}: {volume}: {code} {said}");
        }
        var disk = volumes.Single(volume => volume.Volume == Below).Image;
        var leaf = Assert.Single(volumes, volume => volume.Image == disk && !volumes.Any(above => above.Parent == volume.Volume));
        await ToolAsync("qemu-io", "-r", "-c", "read -q -P 1 0 1M", "-c", "read -q -P 2 1M 2M", FileOf(copy, leaf));
    }

    private static string FileOf(string domain, VolumeReply volume) => Path.Combine(domain, "images", volume.Image, volume.Volume);

    /// <summary>On this machine. It must succeed and have nothing to say.</summary>
    private async Task ToolAsync(string program, params string[] arguments) => Assert.Equal((0, ""), await RunAsync(program, arguments));

    private async Task<(int Code, string Said)> RunAsync(string program, params string[] arguments)
    {
        var outcome = await _run.Children.RunAsync(program, arguments, LabWait.Patience, TestContext.Current.CancellationToken);
        return (outcome.ExitCode, outcome.Excerpt);
    }
}
