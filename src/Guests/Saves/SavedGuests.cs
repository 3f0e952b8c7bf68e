using System.Xml.Linq;

namespace OvirtSpm.Guests.Saves;

/// <summary>G7: lets libvirt restore a guest's memory only on the disk contents that it was saved with.</summary>
/// <remarks>
/// The hook cannot tell a save from any other stop, so the node records the disks at every stop. It also puts the id of each run into
/// the running domain's metadata, which libvirt copies into the save file.
/// </remarks>
/// <param name="folder">The directory with one record per libvirt domain.</param>
sealed class SavedGuests(LiveHost host, string folder)
{
    public SavedRuns Runs { get; } = new(host, folder);

    /// <summary>The run id has the storage domain in its namespace, because a guest can have disks in several.</summary>
    XNamespace Namespace => MetadataEntries.RunPrefix + host.Membership.ControlArea.Uuid;

    /// <summary>Starts a new run. Call this before the guest's disks are attached.</summary>
    public void Begin(DomainXml domain)
    {
        // The waiver lasts until now, because another storage domain may have refused the restore after this one had allowed it.
        if (File.Exists(WaiverOf(domain)))
        {
            File.Delete(WaiverOf(domain));
        }
        Runs.Update(domain.Uuid, last => new SavedRun($"{Guid.NewGuid()}", last?.Disks ?? [])
            { Inherited = IdIn(domain), Earlier = last?.Earlier, Tops = last?.Tops ?? [] });
    }

    /// <summary>Writes the run's id into a running domain's metadata, unless that has already been done.</summary>
    /// <param name="hasExited">Is asked while the record is locked, so that a run which has just ended is never replaced.</param>
    public async Task MarkAsync(Guid domain, Func<bool> hasExited)
    {
        // Start a run if none is open: the guest may have received its first pool disk while running, or been started under an earlier
        // release.
        var run = Runs.Update(domain, last => last is { HasEnded: false } || hasExited() ? last : new SavedRun($"{Guid.NewGuid()}", []));
        if (run is { HasEnded: false, IsMarked: false })
        {
            await host.Libvirt.SetMetadataAsync(domain, DomainPart.Running, Namespace + "run", run.Id);
            Runs.Update(domain, now => now?.Id == run.Id ? now with { IsMarked = true } : now);
        }
    }

    /// <summary>Records the disks' content versions. Call this after QEMU has exited, while the disks are still attached.</summary>
    public async Task EndAsync(Guid domain, IReadOnlyList<Attachment> attachments)
    {
        if (Runs.Read(domain) is not { HasEnded: false } run)
        {
            return;
        }
        try
        {
            var all = await host.Volumes.ReadAsync();
            var map = DiskMap.Of(all);
            // Only a start that has failed needs the entries of the run before it.
            var ended = run.IsMarked ? run with { Disks = [], Tops = [], Earlier = null } : run;
            var used = attachments.Where(one => one.State is AttachmentState.Writer or AttachmentState.Reader);
            foreach (var top in used.Select(one => map.FindAddress(one.Disk)).OfType<VolumeInfo>())
            {
                // A template cannot change.
                ended = top.Slot?.Role == VolumeRole.Shared ? ended with { Disks = ended.Disks.Remove(map.AddressOf(top)) }
                    : ended.With(top, map, await Runs.ContentOfAsync(top, all));
            }
            ended = ended with { HasEnded = true, HasDiskIds = true };
            Runs.Update(domain, now => now?.Id == run.Id ? ended with { IsMarked = now.IsMarked } : now);
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            host.Log.Warn($"the disks of domain {domain} were not recorded, so a restore of its memory will be refused: {failed.Message}");
        }
    }

    /// <summary>Finds the volumes that a saved guest's disk elements stand for now.</summary>
    public List<SavedDisk> FindDisks(DomainXml saved, IEnumerable<PoolDisk> disks, IReadOnlyList<VolumeInfo> all)
    {
        var run = Runs.Read(saved.Uuid);
        var savedAt = run?.Id == IdIn(saved) ? run?.Earlier?.SavedAt : null;
        var map = DiskMap.Of(all);
        List<SavedDisk> found = [];
        foreach (var disk in disks)
        {
            var resolution = DiskResolver.ResolveSaved(disk.Reference, run?.DiskOfTop(disk.Reference.Named), savedAt, map);
            found.Add(new SavedDisk(disk, resolution.Volume, resolution.IsPresumed));
        }
        return found;
    }

    /// <exception cref="Refusal">A disk is gone, or may have changed since the save.</exception>
    public async Task RequireUnchangedAsync(DomainXml saved, List<SavedDisk> disks, IReadOnlyList<VolumeInfo> all)
    {
        var (waiver, boot) = (WaiverOf(saved), $"virsh start {Shell.Domain(saved.Name)} --force-boot");
        if (disks.Find(one => one.Top is null) is { } gone)
        {
            throw Refusal.NotFound($"{gone.Disk.Xml.Target} was moved, replaced or deleted after the domain was saved. Discard the saved "
                + $"state with '{boot}'.");
        }
        var byMode = disks.ToLookup(one => one.Disk.Xml.ReadOnly);
        var written = byMode[false].Select(one => one.Top!).Where(top => top.Slot!.Role != VolumeRole.Shared);
        if (!File.Exists(waiver) && await FindChangeAsync(saved, [.. written], [.. byMode[true]], all) is { } change)
        {
            var doubts = disks.Where(one => one.IsPresumed).Select(one => $" The volume of {one.Disk.Xml.Target} is gone, so the guest "
                + $"would continue on '{one.Top!.Alias ?? one.Top.Name}'. That is wrong if it was saved with a branch of that disk.");
            Directory.CreateDirectory(folder);
            throw Refusal.Conflict($"the saved state of domain '{saved.Name}' is not restored: {change}. Its memory could corrupt its "
                + $"file systems. Boot it instead with '{boot}'.{string.Concat(doubts)} If you are certain that its disks have not "
                + $"changed, run 'touch {waiver}' and try again.");
        }
    }

    /// <summary>H13: whether these top volumes are as the guest's last run on this host has left them.</summary>
    /// <returns>Null if the guest was never started here.</returns>
    public async Task<bool?> RanLastAsync(Guid domain, IEnumerable<string> tops)
    {
        if (Runs.Read(domain) is not { } run)
        {
            return null;
        }
        // A start that failed has also opened the disks, but was never marked.
        if (!run.HasEnded || !run.IsMarked)
        {
            return false;
        }
        var all = await host.Volumes.ReadAsync();
        return await FindChangedAsync(run, [.. tops.Select(top => VolumeLookup.Find(top, all))], all) is null;
    }

    async Task<string?> FindChangeAsync(DomainXml saved, List<VolumeInfo> tops, List<SavedDisk> readOnly, IReadOnlyList<VolumeInfo> all)
    {
        var (id, run) = (IdIn(saved), Runs.Read(saved.Uuid));
        if (run is not { HasEnded: true })
        {
            // An earlier release leaves neither an id nor a record.
            return id is null && run is null ? null : "this host has no record of its disks at the time of the save";
        }
        if (id != run.Id && (run.IsMarked || id != run.Inherited))
        {
            return "the guest was started since, or was saved on another host";
        }
        return (await FindChangedAsync(run, tops, all) ?? await FindChangedSourceAsync(run, readOnly, tops, all)) is { } top
            ? $"the disk '{top.Alias ?? top.Name}' was reverted, resized, merged, compacted or opened for writing after the save" : null;
    }

    async Task<VolumeInfo?> FindChangedAsync(SavedRun run, List<VolumeInfo> tops, IReadOnlyList<VolumeInfo> all)
    {
        var recorded = (await FormerSaves.ConvertAsync(run, Runs, all, tops)).Disks;
        var map = DiskMap.Of(all);
        foreach (var top in tops)
        {
            if (recorded.GetValueOrDefault(map.AddressOf(top)) != await Runs.ContentOfAsync(top, all))
            {
                return top;
            }
        }
        return null;
    }

    /// <summary>A read-only source may have no entry. Its address changes if it has become a disk, or a lower layer of its disk.</summary>
    async Task<VolumeInfo?> FindChangedSourceAsync(
        SavedRun run, List<SavedDisk> sources, List<VolumeInfo> written, IReadOnlyList<VolumeInfo> all)
    {
        var map = DiskMap.Of(all);
        var entries = run.Disks.RemoveRange(written.Select(map.AddressOf));
        foreach (var (source, named) in sources.Select(one => (one.Top!, one.Disk.Ids.First())))
        {
            Guid[] addresses =
                [map.AddressOf(source), source.Uuid, run.Tops.GetValueOrDefault(source.Uuid), named, run.Tops.GetValueOrDefault(named)];
            var recorded = addresses.Select(entries.GetValueOrDefault).FirstOrDefault(entry => entry is not null);
            if (recorded is not null && recorded != await Runs.ContentOfAsync(source, all))
            {
                return source;
            }
        }
        return null;
    }

    string? IdIn(DomainXml domain) => (string?)domain.Root.Element("metadata")?.Element(Namespace + "run");

    string WaiverOf(DomainXml domain) => Path.Combine(folder, $"{domain.Uuid}.unchanged");
}
