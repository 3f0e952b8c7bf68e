using System.Xml.Linq;

namespace OvirtSpm.Guests.Live;

/// <summary>Changes a guest's backing chains through libvirt, so that the domain's XML stays current.</summary>
/// <remarks>Source: libvirt 9.0. It calls an image's node <c>libvirt-INDEX-format</c>, and a job <c>KIND-TARGET-NODE</c>.</remarks>
/// <param name="work">The task that names a slow call; null if there is none.</param>
sealed class VirshControl(Guid domain, LiveHost host, GuestTask? work) : IGuestControl
{
    static readonly TimeSpan SlowCall = TimeSpan.FromSeconds(5);

    readonly DiskLinks links = host.Links;

    public bool WaitsForDecision => false;

    public IGuestAgent Agent { get; } = new LibvirtAgent(domain, host.Libvirt);

    public Task SetRunningAsync(bool runs) => RunAsync(runs ? "resume" : "suspend");

    public async Task<Func<Task>> PrepareOverlaysAsync(GuestTask task, IReadOnlyList<(LiveDisk Disk, DiskLayer Overlay)> overlays)
    {
        var devices = await DevicesAsync();
        RefuseUnsorted([.. devices.Elements("disk")]);
        // Refer to the overlay by its permanent link, because a migration reuses the path on another host.
        var wanted = overlays.ToDictionary(
            one => TargetOf(devices, one.Disk),
            one => LibvirtDisk.Target(links.Contains(one.Disk.Image.Path) ? links.Expose(one.Overlay) : one.Overlay));
        var disks = new XElement("disks");
        foreach (var target in devices.Elements("disk").Select(TargetOf))
        {
            var disk = wanted.GetValueOrDefault(target) ?? new XElement("disk");
            disk.Add(new XAttribute("name", target), new XAttribute("snapshot", wanted.ContainsKey(target) ? "external" : "no"));
            disks.Add(disk);
        }
        return () => RunAsync("snapshot-create", new XElement("domainsnapshot", disks), "--disk-only", "--reuse-external", "--no-metadata", "--atomic", "--xmlfile");
    }

    public async Task CommitAsync(GuestTask task, LiveDisk disk, int depth, long bytesPerSecond)
    {
        var target = await NoteJobAsync(task, "commit", disk);
        var top = depth == 0 ? "--active" : $"--top={Layer(target, disk, depth)}";
        try
        {
            await RunAsync("blockcommit", [target, "--base", Layer(target, disk, depth + 1), top, .. Speed(bytesPerSecond)]);
        }
        catch (Refusal refused) when (LibvirtErrors.AnswerTo("block-commit", refused) is { } cause)
        {
            // QEMU's own refusal proves that no job has started, so the snapshot is intact.
            throw new QmpCommandException("block-commit", "GenericError", !cause.Contains("Permission denied", StringComparison.Ordinal)
                ? cause
                : $"{cause}. With AppArmor, libvirt before 12.1 cannot commit into most snapshots. "
                    + $"{(depth == 0 ? "Use --pull, or repeat" : "Repeat")} the command while the guest is off");
        }
    }

    public async Task PullAsync(GuestTask task, LiveDisk disk, int depth, long bytesPerSecond)
    {
        var target = depth == 0 ? await NoteJobAsync(task, "pull", disk) : throw Refusal.Unsupported(
            "libvirt can only pull into the volume that the guest writes to. Omit --pull.");
        await RunAsync("blockpull", [target, .. disk.Volumes.Count > 2 ? ["--base", Layer(target, disk, 2)] : Array.Empty<string>(), .. Speed(bytesPerSecond)]);
    }

    public async Task MirrorAsync(GuestTask task, LiveDisk disk, IReadOnlyList<DiskLayer> target, long bytesPerSecond)
    {
        // The copy inherits the cache mode, and the page cache would hide from QEMU that a mapped volume is full.
        if (target[0].IsDevice && Find(await DevicesAsync(), disk) is { BypassesCache: false } cached)
        {
            throw Refusal.Conflict($"{cached.Target} uses the host's page cache, but a shared LUN needs cache='none'. "
                + "Move the disk while the guest is off.");
        }
        var copy = LibvirtDisk.Target(target[0]);
        copy.Add(LibvirtDisk.Element(target).Element("backingStore"));
        string[] options = ["--reuse-external", "--transient-job", .. target.Count > 1 ? ["--shallow"] : Array.Empty<string>()];
        await RunAsync("blockcopy", copy, [await NoteJobAsync(task, "copy", disk), .. options, .. Speed(bytesPerSecond), "--xml"]);
    }

    public Task CompleteAsync(BlockJob job) => RunAsync("blockjob", job.Id.Split('-')[1], "--pivot");

    public Task CancelAsync(BlockJob job) => RunAsync("blockjob", job.Id.Split('-')[1], "--abort");

    /// <summary>libvirt 9.0 pairs the disks of a snapshot with those of the guest by their place in a sorted copy of the XML.</summary>
    /// <remarks>
    /// If only some disks of a definition name their bus, libvirt leaves the disks unsorted until it parses the definition again.
    /// </remarks>
    static void RefuseUnsorted(List<XElement> disks)
    {
        var sorted = disks.GroupBy(disk => (string?)disk.Element("target")?.Attribute("bus")).SelectMany(bus => bus.OrderBy(disk => TargetOf(disk).Length).ThenBy(TargetOf, StringComparer.Ordinal));
        if (!sorted.SequenceEqual(disks))
        {
            throw Refusal.Conflict(
                $"libvirt has this guest's disks out of order ({string.Join(", ", disks.Select(TargetOf))}), "
                + "and would put a snapshot on the wrong one. It sorts them when the guest is restarted.");
        }
    }

    static string[] Speed(long bytesPerSecond) => ["--bandwidth", $"{bytesPerSecond}", "--bytes"];

    static string Layer(string target, LiveDisk disk, int depth) => $"{target}[{IndexOf(disk.Chain.Images[depth])}]";

    static string? IndexOf(OpenImage image) => image.Node.Split('-') is ["libvirt", var index, _] ? index : null;

    static string TargetOf(XElement disk) => new DomainDisk(disk).Target;

    static string TargetOf(XElement devices, LiveDisk disk) => Find(devices, disk).Target;

    static DomainDisk Find(XElement devices, LiveDisk disk) => devices.Elements("disk")
        .Where(one => IndexOf(disk.Image) is { } index && (string?)one.Element("source")?.Attribute("index") == index)
        .Select(one => new DomainDisk(one)).FirstOrDefault()
        ?? throw Refusal.Conflict($"libvirt does not know volume {disk.Top.Name} as a disk of this guest. "
            + "Attach it as printed by 'spm volume activate --print libvirt'.");

    /// <returns>The disk's target name in libvirt, such as vda.</returns>
    async Task<string> NoteJobAsync(GuestTask task, string kind, LiveDisk disk)
    {
        var target = TargetOf(await DevicesAsync(), disk);
        task.Save(task.Note with { Job = $"{kind}-{target}-" });
        return target;
    }

    async Task<XElement> DevicesAsync() =>
        (await NamedAsync("dumpxml", host.Libvirt.CurrentAsync($"{domain}"))).Root.Element("devices") ?? new XElement("devices");

    Task<string> RunAsync(string verb, XElement document, params string[] arguments) =>
        NamedAsync(verb, Virsh.RunAsync(verb, $"{domain}", document, arguments));

    Task<string> RunAsync(string verb, params string[] arguments) => NamedAsync(verb, Virsh.RunAsync(verb, $"{domain}", arguments));

    /// <summary>G2: a change of the chain is never abandoned, because libvirt could still carry it out after the rollback.</summary>
    async Task<T> NamedAsync<T>(string verb, Task<T> call)
    {
        if (work is null || await call.EndsWithinAsync(SlowCall, host.Clock))
        {
            return await call;
        }
        work.Waits($"libvirt has not completed its {verb} call yet.");
        try
        {
            return await call;
        }
        finally
        {
            work.Waits(null);
        }
    }
}
