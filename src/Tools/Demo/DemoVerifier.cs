using OvirtSpm.Formats.Domain;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Tools.Demo.Verification;

namespace OvirtSpm.Tools.Demo;

/// <summary>
/// Verifies the pool with independent tools after the guests have stopped: first the images and their contents, then the leases while they
/// are held, and the volume group after the nodes have exited.
/// </summary>
sealed class DemoVerifier(
    ChildProcesses children, RunDirectory run, ClusterWatch cluster, string lun, IDemoView view, List<string> broken)
{
    static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(20);

    readonly List<VerifiedFact> verified = [];
    readonly List<VerifiedFact> skipped = [];

    public async Task<(IReadOnlyList<VerifiedFact> Verified, IReadOnlyList<VerifiedFact> Skipped)> RunAsync(
        IReadOnlyList<DemoGuest> guests, CancellationToken stop)
    {
        foreach (var fact in (await Task.WhenAll(guests.Select(guest => CheckGuestAsync(guest, stop)))).SelectMany(facts => facts))
        {
            Add(fact);
        }
        var members = await Task.WhenAll(cluster.Alive.Select(node => node.Api.StatusAsync().WaitAsync(stop)));
        var leader = members.FirstOrDefault(ClusterWatch.IsLeading) ?? throw Refusal.Unavailable(
            "no host is the SPM at the end of the run.");
        var pool = await cluster.Alive.First().Api.AskAsync(new ListVolumesRequest()).WaitAsync(stop);

        var isDirectory = Directory.Exists(lun);
        using var device = isDirectory ? null : OpenDevice();
        var lvm = device is null ? null : new Lvm(children, run, device.Path);
        var report = lvm is null ? null : await ReportAsync(lvm, leader.Domain, stop);
        await CheckLeasesAsync(isDirectory ? new((Path.Combine(lun, "dom_md/ids"), 0), (Path.Combine(lun, "dom_md/leases"), 0))
            : await PlacesAsync(report), leader, members, stop);

        // Stop the SPM last, or a remaining follower would take over and change the epoch on disk.
        var alive = cluster.Alive.ToList();
        await EndAsync(alive.Where(node => node.HostId != leader.HostId));
        await EndAsync(alive.Where(node => node.HostId == leader.HostId));
        view.Report("all nodes handed over and exited");
        if (lvm is not null && report is not null)
        {
            Add(LvmCheck.Group(await lvm.CheckAsync(leader.Domain, stop), leader.Domain));
            Add(LvmCheck.Volumes(await ReportAsync(lvm, leader.Domain, stop) ?? report, pool, leader.Epoch ?? 0));
        }
        return (verified, skipped);
    }

    void Add(VerifiedFact fact) => (fact.IsMissing ? skipped : verified).Add(fact);

    async Task<VerifiedFact[]> CheckGuestAsync(DemoGuest guest, CancellationToken stop)
    {
        var active = await guest.Host.Api.ActivateAsync(guest.Volume.Volume, readOnly: true).WaitAsync(stop);
        var image = await ImageCheck.RunAsync(children, guest.Name, active.BlockDevice, stop);
        var content = await ContentCheck.RunAsync(
            children, run, guest.Name, active.BlockDevice, guest.Pattern, guest.Writer.TotalBytes, stop);
        await guest.Host.Api.DeactivateAsync(guest.Volume.Volume).WaitAsync(stop);
        return [image, content];
    }

    async Task<LeasePlaces> PlacesAsync(LvmReport? report)
    {
        var (ids, leases) = report is not null && report.Volumes.ContainsKey("ids") && report.Volumes.ContainsKey("leases")
            ? (report.OffsetOf("ids"), report.OffsetOf("leases"))
            : await OwnPlacesAsync();
        return new((lun, ids), (lun, leases));
    }

    async Task CheckLeasesAsync(LeasePlaces places, StatusReply leader, StatusReply[] members, CancellationToken stop)
    {
        if (await SanlockCheck.RunAsync(new Sanlock(children), places, leader, members, stop) is not { } facts)
        {
            // Skip instead of failing: the pool does not need sanlock, so it is often not installed.
            skipped.Add(new("sanlock", "it is not installed; install the package sanlock, or set SPM_SANLOCK to the program", false));
            return;
        }
        foreach (var fact in facts)
        {
            Add(fact);
        }
    }

    /// <summary>Without lvm2, our own reader supplies the offsets. sanlock's check of the leases there is still independent.</summary>
    async Task<(long Ids, long Leases)> OwnPlacesAsync()
    {
        using var opened = LunAccess.OpenLun(lun, readOnly: true);
        var group = (await PoolDomain.OpenAsync(opened)).Group;
        long OffsetOf(string volume) =>
            group.PhysicalVolumes[0].ExtentStartBytes + group.Find(volume)!.Segments[0].Areas[0].StartExtent * group.ExtentSizeBytes;
        return (OffsetOf(SpecialVolumes.Ids.Name), OffsetOf(SpecialVolumes.Leases.Name));
    }

    async Task<LvmReport?> ReportAsync(Lvm lvm, string group, CancellationToken stop)
    {
        var lvs = await lvm.ListVolumes(group, stop);
        if (lvs.IsMissing)
        {
            Add(LvmCheck.Missing("vgck"));
            Add(LvmCheck.Missing("lvs"));
            return null;
        }
        return LvmReport.Parse(lvs, await lvm.ListDevices(stop));
    }

    /// <summary>Makes the LUN available to lvm2 as a block device. Without permission for a loop device, skips the lvm2 checks.</summary>
    VerificationDevice? OpenDevice()
    {
        try
        {
            return VerificationDevice.Open(lun);
        }
        catch (UnauthorizedAccessException)
        {
            skipped.Add(new("vgck", "lvm2 reads only block devices, and a loop device needs root", false));
            skipped.Add(skipped[^1] with { Tool = "lvs" });
            return null;
        }
    }

    Task EndAsync(IEnumerable<NodeProcess> nodes) =>
        Task.WhenAll(nodes.Select(async node =>
        {
            if (!await node.Process.EndAsync(NodeTimeout))
            {
                broken.Add($"{node.Name} did not exit within {NodeTimeout.TotalSeconds:0} s of SIGTERM and was killed.");
            }
            else if (node.Process.ExitCode != 0)
            {
                broken.Add($"{node.Name} exited with code {node.Process.ExitCode}: {LogTail.Of(run.Log(node.Name))}");
            }
        }));
}
