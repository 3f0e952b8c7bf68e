using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Imports;

/// <param name="From">The old file; null if an interrupted import had already switched the disk.</param>
sealed record ImportedDisk(string Target, string Volume, string Alias, string? From);

/// <summary>Copies all local disks of a guest, and only then switches the guest to the copies.</summary>
/// <remarks>
/// The import keeps no state. A copy has a temporary alias until the guest uses it, so a repeated import completes the copies that libvirt
/// refers to, and deletes the others.
/// </remarks>
sealed partial class GuestImport(WorkflowContext context, NodeClient node, DomainXml guest)
{
    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    readonly RequestIds ids = new(0, Guid.NewGuid());
    readonly string uuid = $"{guest.Uuid}";

    /// <summary>
    /// The suffix of the temporary aliases. It depends on the host, because another host may have a definition of the same guest.
    /// </summary>
    readonly string suffix =
        ".importing-" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{Environment.MachineName} {guest.Uuid}")))[..12];

    public List<string> Notes { get; } = [];

    public async Task<List<ImportedDisk>> RunAsync(IProgress<double> progress)
    {
        if (!(await Virsh.ListPersistentAsync()).Contains(uuid, StringComparison.Ordinal))
        {
            throw Refusal.Conflict($"domain '{guest.Name}' is transient. Define it first with {Advice.MakePersistent(guest.Uuid)}.");
        }
        var resumed = await SettleAsync([]);
        var domain = await ReadAsync();
        var disks = await PlanAsync(domain);
        try
        {
            Dictionary<string, string> volumes = [];
            foreach (var disk in disks)
            {
                volumes[disk.Target] = await CreateAsync(disk, domain.IsRunning);
            }
            if (disks is not [])
            {
                await (domain.IsRunning ? MirrorAsync(volumes, progress) : CopyAsync(disks, volumes, progress));
            }
        }
        catch
        {
            await ((Task)SettleAsync(disks)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
        return [.. resumed, .. await SettleAsync(disks)];
    }

    Task<DomainXml> ReadAsync() => Virsh.CurrentAsync(uuid);

    string AliasOf(string target) => $"{string.Concat(guest.Name.Replace('@', '_').EnumerateRunes().Take(40))}-{target}";

    async Task<List<LocalDisk>> PlanAsync(DomainXml domain)
    {
        var stored = await Virsh.DefinitionAsync(guest.Uuid);
        List<LocalDisk> disks = [];
        foreach (var disk in domain.Disks.UnionBy(stored.Disks, disk => disk.Target))
        {
            if (disk.Layers is not [var top, ..] || LocalDisk.IsInPool(top))
            {
                continue;
            }
            if (LocalDisk.WhyNotImportable(disk, guest.Name) is { } why)
            {
                Notes.Add($"{disk.Target} ({top.Path}) was not imported: {why}");
                continue;
            }
            var isDefined = stored.Disks.Any(one => one.Target == disk.Target && one.Layers.ElementAtOrDefault(0)?.Path == top.Path);
            if (!isDefined || !domain.Disks.Contains(disk) || disk.Mirror is not null)
            {
                throw Refusal.Conflict(disk.Mirror is not null ? $"{disk.Target} has a block job. Finish it first; see 'virsh blockjob'."
                    : $"{disk.Target} of the running guest differs from its definition. Shut the guest down first.");
            }
            disks.Add(await LocalDisk.ReadAsync(disk));
            if (domain.IsRunning && !disk.BypassesCache)
            {
                Notes.Add($"{disk.Target} keeps its cache mode until the guest is shut down, which may prevent a migration");
            }
        }
        if (disks is not [])
        {
            await RefuseOldStatesAsync();
        }
        var keepsLabels = stored.Root.Elements("seclabel")
            .Any(label => (string?)label.Attribute("relabel") == "no" && (string?)label.Attribute("type") != "none");
        if (disks is not [] && keepsLabels)
        {
            Notes.Add("the domain has a <seclabel> with relabel='no', so QEMU may be unable to open the pool's disks. Remove it");
        }
        return disks;
    }

    /// <summary>
    /// Refuses a guest with a managed save, snapshots or checkpoints: they refer to the old files, and would bring them back into use.
    /// </summary>
    async Task RefuseOldStatesAsync()
    {
        if (await Virsh.HasManagedSaveAsync(guest.Uuid))
        {
            throw Refusal.Conflict($"domain '{guest.Name}' is saved. Start it, and repeat the command.");
        }
        foreach (var kind in new[] { "snapshot", "checkpoint" })
        {
            if ((await Virsh.RunAsync($"{kind}-list", uuid, "--name")).Trim().Split('\n') is [{ Length: > 0 } name, ..])
            {
                throw Refusal.Conflict($"libvirt's {kind}s are not imported, and stay in the old files. Remove them from libvirt "
                    + $"first, with {Advice.Forget(kind, guest.Name, name)}.");
            }
        }
    }

    async Task<string> CreateAsync(LocalDisk disk, bool isRunning)
    {
        context.Stop.ThrowIfCancellationRequested();
        var volume = await node.AskAsync(
            new CreateVolumeRequest($"{Guid.NewGuid()}", null, disk.SizeBytes, "cow", disk.Target + suffix, Request: ids.Next()));
        if (isRunning && volume.VirtualSizeBytes != disk.SizeBytes)
        {
            throw Refusal.Unsupported($"{disk.Target} has {disk.SizeBytes} bytes, which the pool rounds up to {volume.VirtualSizeBytes}. "
                + $"Shut the guest down, or run {Advice.Resize(guest.Uuid, disk.Target, volume.VirtualSizeBytes)} first.");
        }
        // R46: allocated now, so that a disk that does not fit is refused instead of taking the guests' reserve.
        if (disk.NeededBytes > volume.AllocatedBytes && (await node.AskAsync(new GetDomainRequest())).Kind == "block")
        {
            await node.AskAsync(new ExtendVolumeRequest(disk.NeededBytes, null, null, null) { Volume = volume.Volume });
        }
        return volume.Volume;
    }

    async Task MirrorAsync(Dictionary<string, string> volumes, IProgress<double> progress)
    {
        await node.ImportAsync(new ImportDisksRequest(uuid, "mirror", volumes));
        while ((await ReadAsync()).Disks.Where(disk => volumes.ContainsKey(disk.Target) && !disk.IsMirrorReady).ToList() is [_, ..] copying)
        {
            var done = (double)volumes.Count - copying.Count;
            foreach (var disk in copying)
            {
                done += disk.Mirror is not null ? await ShareOfAsync(disk) : throw Refusal.Unavailable(
                    $"the copy of {disk.Target} has failed, or the guest has stopped. It still has its old disks. See 'spm status'.");
            }
            progress.Report(done / volumes.Count);
            await Task.Delay(PollInterval, context.Clock, context.Stop);
        }
        await node.ImportAsync(new ImportDisksRequest(uuid, "pivot", volumes));
    }

    async Task<double> ShareOfAsync(DomainDisk disk) =>
        JobPosition().Match(await Virsh.RunAsync("blockjob", uuid, disk.Target, "--raw")) is { Success: true, Groups: var at }
            ? double.Parse(at[1].Value, CultureInfo.InvariantCulture) / Math.Max(1, double.Parse(at[2].Value, CultureInfo.InvariantCulture))
            : 0;

    async Task CopyAsync(List<LocalDisk> disks, Dictionary<string, string> volumes, IProgress<double> progress)
    {
        // Include the guest's log, to which libvirt appends at each start, because a device has no reliable modification time.
        List<DateTime> Times() => [.. disks.Select(disk => disk.Path).Append(LibvirtFiles.LogFile("", guest.Name))
            .Select(path => File.GetLastWriteTimeUtc(path))];
        var before = Times();
        foreach (var (index, disk) in disks.Index())
        {
            var attached = await node.AttachAsync(volumes[disk.Target], new AttachRequest());
            await disk.CopyAsync(attached.Uri, share => progress.Report((index + share) / disks.Count), context.Stop);
            await node.DetachAsync(volumes[disk.Target]);
        }
        if (!before.SequenceEqual(Times()))
        {
            throw Refusal.Conflict($"domain '{guest.Name}' or one of its disks was used during the copy. Repeat the command.");
        }
        await node.ImportAsync(new ImportDisksRequest(uuid, "define", volumes));
    }

    /// <summary>Gives the copies that the guest uses their final aliases, and deletes the others.</summary>
    async Task<List<ImportedDisk>> SettleAsync(List<LocalDisk> disks)
    {
        // First wait for any switch that an interrupted command has requested.
        await node.ImportAsync(new ImportDisksRequest(uuid, "wait", new Dictionary<string, string>()));
        var (all, domain, stored) =
            (await node.AskAsync(new ListVolumesRequest()), await ReadAsync(), await Virsh.DefinitionAsync(guest.Uuid));
        var others = await DiskCatalog.OtherDomainsAsync(context, node.Address);
        var onHost = others.SelectMany(other => other.Volumes).Concat(all).ToList();
        List<ImportedDisk> imported = [];
        foreach (var copy in all.Where(volume => volume.Alias?.EndsWith(suffix, StringComparison.Ordinal) == true))
        {
            bool IsCopy(DomainLayer? layer) => layer is not null
                && all.Where(one => one.Image == copy.Image).Select(one => one.Volume).Append(copy.Image!).Any(layer.Path.Contains);
            if (domain.Disks.Concat(stored.Disks).FirstOrDefault(disk => disk.Layers.Any(IsCopy)) is not { Target: var target } used)
            {
                await DiscardAsync(copy, domain.Disks.FirstOrDefault(disk => IsCopy(disk.Mirror)));
                continue;
            }
            // If an external snapshot has been taken on top of the copy, leave the definition alone so that the snapshot stays in it.
            var kind = !IsCopy(used.Layers[0]) ? "wait" : domain.IsRunning ? "pivot" : "define";
            var step = new ImportDisksRequest(uuid, kind, new Dictionary<string, string> { [target] = copy.Volume });
            await node.ImportAsync(step);
            var alias = Enumerable.Range(1, onHost.Count + 1).Select(number => AliasOf(target) + (number > 1 ? $"-{number}" : ""))
                .First(name => onHost.All(other => other.Alias != name));
            await node.AskAsync(new VolumeChange.Rename(alias) { Volume = copy.Volume });
            // Repeat the step, because the path in the definition depends on the alias.
            await node.ImportAsync(step);
            imported.Add(new ImportedDisk(target, copy.Volume, alias, disks.Find(disk => disk.Target == target)?.Path));
        }
        return [.. imported.OrderBy(disk => disk.Target, StringComparer.Ordinal)];
    }

    async Task DiscardAsync(VolumeReply copy, DomainDisk? mirrored)
    {
        var note = $"the unfinished copy {copy.Volume} is still in use. Repeat the command later to delete it";
        Notes.Remove(note);
        if (mirrored is not null)
        {
            await Virsh.RunAsync("blockjob", uuid, mirrored.Target, "--abort");
        }
        try
        {
            await node.DetachAsync(copy.Volume);
            await node.AskAsync(new DeleteVolumeRequest(copy.Volume, ids.Next()));
        }
        catch (Refusal busy) when (busy.Code == RefusalCode.Conflict)
        {
            // The qemu-img process of a killed import may still have the copy open.
            Notes.Add(note);
        }
    }

    [GeneratedRegex(@"cur=(\d+)\s+end=(\d+)")]
    private static partial Regex JobPosition();
}
