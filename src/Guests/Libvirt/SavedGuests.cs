using System.Collections.Immutable;
using System.Text.Json;
using System.Xml.Linq;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.References;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>G7: lets libvirt restore a guest's memory only on the disk contents that it was saved with.</summary>
/// <remarks>
/// The hook cannot tell a save from any other stop, so the node records the disks at every stop. It also puts the id of each run into
/// the running domain's metadata, which libvirt copies into the save file.
/// </remarks>
/// <param name="folder">The directory with one record per libvirt domain.</param>
sealed class SavedGuests(LiveHost host, string folder)
{
    readonly Lock gate = new();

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
        Update(domain.Uuid, last => new Run($"{Guid.NewGuid()}", last?.Disks ?? [])
            { Inherited = IdIn(domain), Earlier = last?.Earlier, Tops = last?.Tops ?? [] });
    }

    /// <summary>Writes the run's id into a running domain's metadata, unless that has already been done.</summary>
    public async Task MarkAsync(Guid domain)
    {
        // Start a run if none is open: the guest may have received its first pool disk while running, or been started under an earlier
        // release.
        var run = Update(domain, last => last is { HasEnded: false } ? last : new Run($"{Guid.NewGuid()}", []))!;
        if (!run.IsMarked)
        {
            await host.Libvirt.SetMetadataAsync(domain, DomainPart.Running, Namespace + "run", run.Id);
            Update(domain, now => now?.Id == run.Id ? now with { IsMarked = true } : now);
        }
    }

    /// <summary>Records the disks' content versions. Call this after QEMU has exited, while the disks are still attached.</summary>
    public async Task EndAsync(Guid domain, IReadOnlyList<Attachment> attachments)
    {
        if (Read(domain) is not { HasEnded: false } run)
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
                    : ended.With(top, map, await ContentOfAsync(top, all));
            }
            Update(domain, now => now?.Id == run.Id ? ended with { IsMarked = now.IsMarked, HasEnded = true, HasDiskIds = true } : now);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or Refusal)
        {
            host.Log.Warn($"the disks of domain {domain} were not recorded, so a restore of its memory will be refused: {failed.Message}");
        }
    }

    /// <summary>Finds the volumes that a saved guest's disk elements stand for now.</summary>
    public List<SavedDisk> FindDisks(DomainXml saved, IEnumerable<PoolDisk> disks, IReadOnlyList<VolumeInfo> all)
    {
        var run = Read(saved.Uuid);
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
        var (waiver, boot) = (WaiverOf(saved), $"virsh start {Shell.Word(saved.Name)} --force-boot");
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
        if (Read(domain) is not { } run)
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

    /// <summary>Rewrites the records of 1.1.0 before a merge or a deletion can hide which of their entries are outdated.</summary>
    /// <param name="readOnlyOf">Finds a saved guest's read-only disks, which that version did not record.</param>
    public async Task ConvertEarlierRecordsAsync(Func<Guid, IReadOnlyList<VolumeInfo>, IEnumerable<VolumeInfo>> readOnlyOf)
    {
        IReadOnlyList<VolumeInfo>? all = null;
        foreach (var file in Directory.Exists(folder) ? Directory.GetFiles(folder, "*.json") : [])
        {
            if (!Guid.TryParse(Path.GetFileNameWithoutExtension(file), out var domain)
                || Read(domain) is not { HasEnded: true, Earlier: not null } run)
            {
                continue;
            }
            all ??= await host.Volumes.ReadAsync();
            try
            {
                var (converted, map) = (await ConvertAsync(run, all), DiskMap.Of(all));
                foreach (var source in readOnlyOf(domain, all).Where(source => source.Slot?.Role != VolumeRole.Shared))
                {
                    if (!converted.Disks.ContainsKey(map.AddressOf(source)))
                    {
                        converted = converted.With(source, map, await ContentOfAsync(source, all));
                    }
                }
                Update(domain, now => now?.Id == run.Id ? converted : now);
            }
            catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or Refusal)
            {
                host.Log.Warn($"{file} keeps the format of version 1.1.0 until the node starts again: {failed.Message}");
            }
        }
    }

    /// <summary>Keeps those entries of 1.1.0 that describe the disks as they are, under the disks' ids.</summary>
    /// <param name="wanted">Only these volumes' images are examined; null for all.</param>
    async Task<Run> ConvertAsync(Run run, IReadOnlyList<VolumeInfo> all, List<VolumeInfo>? wanted = null)
    {
        if (run.Earlier is not { } save)
        {
            return run;
        }
        var map = save.DisksIn(all);
        foreach (var top in map.Tops.Where(top => wanted?.Exists(one => one.Slot?.Image == top.Slot!.Image) != false))
        {
            var (id, content) = (map.AddressOf(top), await ContentOfAsync(top, all));
            run = save.HasLeft(id, [.. SnapshotList.ChainOf(top, all)], content) ? run.With(top, map, content) : run;
        }
        return run with { Earlier = save.MissingFrom(all), Tops = run.Tops.SetItems(save.TopsIn(map, all)) };
    }

    async Task<string?> FindChangeAsync(DomainXml saved, List<VolumeInfo> tops, List<SavedDisk> readOnly, IReadOnlyList<VolumeInfo> all)
    {
        var (id, run) = (IdIn(saved), Read(saved.Uuid));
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

    async Task<VolumeInfo?> FindChangedAsync(Run run, List<VolumeInfo> tops, IReadOnlyList<VolumeInfo> all)
    {
        var recorded = (await ConvertAsync(run, all, tops)).Disks;
        var map = DiskMap.Of(all);
        foreach (var top in tops)
        {
            if (recorded.GetValueOrDefault(map.AddressOf(top)) != await ContentOfAsync(top, all))
            {
                return top;
            }
        }
        return null;
    }

    /// <summary>A read-only source may have no entry. Its address changes if it has become a disk, or a lower layer of its disk.</summary>
    async Task<VolumeInfo?> FindChangedSourceAsync(
        Run run, List<SavedDisk> sources, List<VolumeInfo> written, IReadOnlyList<VolumeInfo> all)
    {
        var map = DiskMap.Of(all);
        var entries = run.Disks.RemoveRange(written.Select(map.AddressOf));
        foreach (var (source, named) in sources.Select(one => (one.Top!, one.Disk.Ids.First())))
        {
            Guid[] addresses =
                [map.AddressOf(source), source.Uuid, run.Tops.GetValueOrDefault(source.Uuid), named, run.Tops.GetValueOrDefault(named)];
            var recorded = addresses.Select(entries.GetValueOrDefault).FirstOrDefault(entry => entry is not null);
            if (recorded is not null && recorded != await ContentOfAsync(source, all))
            {
                return source;
            }
        }
        return null;
    }

    /// <summary>Identifies the uppermost layer with data, so that the empty layer of a new snapshot makes no difference.</summary>
    async Task<string> ContentOfAsync(VolumeInfo top, IReadOnlyList<VolumeInfo> all)
    {
        foreach (var layer in SnapshotList.ChainOf(top, all).Where(layer => layer.Slot is not null))
        {
            if (await host.Volumes.ContentVersionAsync(layer) is { } version)
            {
                return $"{top.Slot?.CapacityBytes} {layer.Name} {version}";
            }
        }
        return $"{top.Slot?.CapacityBytes}";
    }

    string? IdIn(DomainXml domain) => (string?)domain.Root.Element("metadata")?.Element(Namespace + "run");

    string WaiverOf(DomainXml domain) => Path.Combine(folder, $"{domain.Uuid}.unchanged");

    string PathOf(Guid domain) => Path.Combine(folder, $"{domain}.json");

    Run? Read(Guid domain)
    {
        try
        {
            var path = PathOf(domain);
            if (JsonSerializer.Deserialize<Run>(File.ReadAllBytes(path)) is not { Disks: not null, Tops: not null } run)
            {
                return null;
            }
            if (run.HasDiskIds || !run.HasEnded)
            {
                return run;
            }
            var savedAt = new DateTimeOffset(File.GetLastWriteTimeUtc(path)).ToUnixTimeSeconds();
            return run with { Disks = [], Earlier = new(run.Disks, savedAt), HasDiskIds = true };
        }
        catch (Exception absent) when (absent is IOException or JsonException)
        {
            return null;
        }
    }

    Run? Update(Guid domain, Func<Run?, Run?> change)
    {
        lock (gate)
        {
            var before = Read(domain);
            var after = change(before);
            try
            {
                if (!ReferenceEquals(before, after))
                {
                    Directory.CreateDirectory(folder);
                    var json = JsonSerializer.SerializeToUtf8Bytes(after);
                    FileReplacement.Write(PathOf(domain), json, FileReplacement.Readable, replace: true);
                }
            }
            catch (IOException full)
            {
                // Guests must start even if the host's disk is full. An outdated record only refuses a restore.
                host.Log.Warn($"{PathOf(domain)} cannot be written, so a restore of that guest's memory will be refused: {full.Message}");
            }
            return after;
        }
    }

    /// <summary>The last run of a guest on this host.</summary>
    /// <param name="Disks">The content version of each disk when the run ended.</param>
    sealed record Run(string Id, ImmutableDictionary<Guid, string> Disks)
    {
        /// <summary>The id that the domain had when it started, and keeps until <see cref="IsMarked"/>.</summary>
        public string? Inherited { get; init; }

        public bool IsMarked { get; init; }

        public bool HasEnded { get; init; }

        /// <summary>Each disk of the run was recorded under its id. Version 1.1.0 did that only for a disk without a branch.</summary>
        public bool HasDiskIds { get; init; }

        /// <summary>The entries of 1.1.0 that have not been compared with their disks yet.</summary>
        public EarlierSave? Earlier { get; init; }

        /// <summary>The disks' ids by their top volumes, which NBD elements name and which a revert or a merge deletes.</summary>
        public ImmutableDictionary<Guid, Guid> Tops { get; init; } = [];

        public Guid? DiskOfTop(Guid volume) => Tops.TryGetValue(volume, out var id) ? id : null;

        public Run With(VolumeInfo source, DiskMap map, string content) => this with
        {
            Disks = Disks.SetItem(map.AddressOf(source), content),
            Tops = map.PartOf(source) == DiskPart.Top ? Tops.SetItem(source.Uuid, map.AddressOf(source)) : Tops.Remove(source.Uuid),
        };
    }
}
