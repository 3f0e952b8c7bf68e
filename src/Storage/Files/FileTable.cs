using System.Collections.Immutable;

namespace OvirtSpm.Storage.Files;

/// <summary>
/// A domain's volumes in memory. The SPM loads them once, at the takeover, because no other host changes them. Thread-safe.
/// </summary>
/// <remarks>Updates are incremental, because a pool may have ten thousand volumes.</remarks>
sealed class FileTable
{
    readonly Lock gate = new();
    readonly Dictionary<Guid, FileVolume> volumes;
    readonly Dictionary<string, HashSet<Guid>> called = [], folders = [];
    ImmutableArray<VolumeInfo> all;

    public FileTable(IEnumerable<FileVolume> read)
    {
        volumes = read.ToDictionary(volume => volume.Uuid);
        all = VolumeCatalogue.WithChains([.. volumes.Values.Select(volume => volume.Info).OrderBy(info => info.Name, StringComparer.Ordinal)]);
        foreach (var volume in volumes.Values)
        {
            Index(volume);
        }
    }

    /// <summary>All volumes, sorted by name, with their chains validated.</summary>
    public ImmutableArray<VolumeInfo> All
    {
        get
        {
            lock (gate)
            {
                return all;
            }
        }
    }

    public int Count => All.Length;

    public FileVolume? File(Guid volume)
    {
        lock (gate)
        {
            return volumes.GetValueOrDefault(volume);
        }
    }

    /// <summary>The volumes in an image directory, including linked templates.</summary>
    public IReadOnlyList<FileVolume> In(string folder)
    {
        lock (gate)
        {
            return folders.TryGetValue(folder, out var some) ? [.. some.Select(volume => volumes[volume])] : [];
        }
    }

    public VolumeInfo? Find(Guid volume)
    {
        lock (gate)
        {
            return IndexOf($"{volume}") is >= 0 and var at ? all[at] : null;
        }
    }

    /// <exception cref="Refusal">The reference is unknown or ambiguous.</exception>
    public VolumeInfo Find(string reference)
    {
        var name = reference.Trim();
        if (Guid.TryParseExact(name, "D", out var uuid) && Find(uuid) is { } exact)
        {
            return exact;
        }
        // Only volumes with this alias, image or prefix are candidates.
        var namesakes = Called(name).Select(volume => volume.Uuid).ToHashSet();
        return VolumeLookup.Find(reference, All.Where(volume => volume.Slot?.Image == uuid
            || namesakes.Contains(volume.Uuid) || volume.Name.StartsWith(name, StringComparison.OrdinalIgnoreCase)));
    }

    /// <summary>The volumes with this alias.</summary>
    public IReadOnlyList<VolumeInfo> Called(string alias)
    {
        lock (gate)
        {
            // The index has the stored aliases. In a disk from oVirt, NAME and NAME@SNAPSHOT may belong to other layers of the image.
            return
            [
                .. new[] { alias, alias[..Math.Max(0, alias.LastIndexOf('@'))] }.SelectMany(name => called.GetValueOrDefault(name) ?? [])
                    .SelectMany(volume => folders[volumes[volume].Folders[0]]).Distinct().Select(volume => all[IndexOf($"{volume}")])
                    .Where(info => info.Alias == alias).OrderBy(info => info.Name, StringComparer.Ordinal),
            ];
        }
    }

    public void Put(FileVolume volume)
    {
        lock (gate)
        {
            Set(volume);
        }
    }

    /// <summary>Updates the table from an image directory in which a volume was created.</summary>
    /// <param name="read">The volumes in that directory. For a linked template, only the link is recorded.</param>
    public void Put(string folder, IEnumerable<FileVolume> read)
    {
        lock (gate)
        {
            foreach (var volume in read)
            {
                Set(volume.Info.Slot?.Image.ToString() != folder && volumes.TryGetValue(volume.Uuid, out var template)
                    ? template with { Folders = new([.. template.Folders.Append(folder).Distinct()]) } : volume);
            }
        }
    }

    /// <param name="isFolderGone">The directory was removed, too, including its links to templates.</param>
    public void Remove(Guid volume, string folder, bool isFolderGone)
    {
        lock (gate)
        {
            if (volumes.Remove(volume, out var gone))
            {
                Unindex(gone);
                all = all.RemoveAt(IndexOf(gone.Info.Name));
                Renew(volume);
                RenewNames(folder);
            }
            foreach (var template in isFolderGone ? In(folder) : [])
            {
                Unindex(template);
                volumes[template.Uuid] = template with { Folders = new([.. template.Folders.Where(other => other != folder)]) };
                Index(volumes[template.Uuid]);
            }
        }
    }

    void Set(FileVolume volume)
    {
        var before = volumes.GetValueOrDefault(volume.Uuid);
        volumes[volume.Uuid] = volume;
        if (before is not null)
        {
            Unindex(before);
        }
        Index(volume);
        var at = IndexOf(volume.Info.Name);
        all = at >= 0 ? all.SetItem(at, Joined(volume)) : all.Insert(~at, Joined(volume));
        if (before is null || (before.Info.Parent, before.Info.Slot?.Format) != (volume.Info.Parent, volume.Info.Slot?.Format))
        {
            Renew(volume.Uuid);
        }
        RenewNames(volume.Folders[0]);
    }

    void RenewNames(string folder)
    {
        foreach (var info in VolumeCatalogue.WithImages([.. In(folder).Select(volume => all[IndexOf(volume.Info.Name)])]))
        {
            var at = IndexOf(info.Name);
            all = ReferenceEquals(all[at], info) ? all : all.SetItem(at, info);
        }
    }

    /// <summary>Revalidates the chain of every volume that depends on the changed one.</summary>
    void Renew(Guid changed)
    {
        var next = all.ToBuilder();
        var below = new HashSet<Guid> { changed };
        for (var found = 0; found != below.Count;)
        {
            found = below.Count;
            for (var at = 0; at < next.Count; at++)
            {
                var info = next[at];
                var dependsOnChanged = (info.Parent != Guid.Empty && below.Contains(info.Parent))
                    || (info.Tags.PartOf is { } part && below.Contains(part));
                if (dependsOnChanged && below.Add(info.Uuid))
                {
                    next[at] = Joined(volumes[info.Uuid]) with { ImpliedDescription = info.ImpliedDescription };
                }
            }
        }
        all = next.ToImmutable();
    }

    /// <summary>Validates the volume against its own chain only, which avoids scanning all volumes.</summary>
    VolumeInfo Joined(FileVolume volume)
    {
        if (volume.Info.Parent == Guid.Empty && volume.Info.Tags.PartOf is null)
        {
            return volume.Info;
        }
        var chain = ImmutableArray.CreateBuilder<VolumeInfo>();
        var seen = new HashSet<Guid>();
        for (var at = volume; at is not null && chain.Count <= ImageChain.LongestChain && seen.Add(at.Uuid); at = volumes.GetValueOrDefault(at.Info.Parent))
        {
            chain.Add(at.Info);
        }
        if (volume.Info.Tags.PartOf is { } part && volumes.TryGetValue(part, out var whole) && seen.Add(part))
        {
            chain.Add(whole.Info);
        }
        return VolumeCatalogue.WithChains(chain.ToImmutable())[0];
    }

    /// <returns>The index, or the bitwise complement of the insertion point if the name is absent.</returns>
    int IndexOf(string name)
    {
        var (low, high) = (0, all.Length - 1);
        while (low <= high)
        {
            var middle = (low + high) / 2;
            var order = string.CompareOrdinal(all[middle].Name, name);
            if (order == 0)
            {
                return middle;
            }
            (low, high) = order < 0 ? (middle + 1, high) : (low, middle - 1);
        }
        return ~low;
    }

    void Index(FileVolume volume)
    {
        foreach (var folder in volume.Folders)
        {
            Add(folders, folder, volume.Uuid);
        }
        if (volume.Info.Alias is { } alias)
        {
            Add(called, alias, volume.Uuid);
        }
    }

    void Unindex(FileVolume volume)
    {
        foreach (var folder in volume.Folders)
        {
            Drop(folders, folder, volume.Uuid);
        }
        if (volume.Info.Alias is { } alias)
        {
            Drop(called, alias, volume.Uuid);
        }
    }

    static void Add(Dictionary<string, HashSet<Guid>> index, string key, Guid volume) => (index.TryGetValue(key, out var some) ? some : index[key] = []).Add(volume);

    static void Drop(Dictionary<string, HashSet<Guid>> index, string key, Guid volume)
    {
        if (index.TryGetValue(key, out var some) && some.Remove(volume) && some.Count == 0)
        {
            index.Remove(key);
        }
    }
}
