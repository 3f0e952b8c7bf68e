namespace OvirtSpm.Guests.Saves;

/// <summary>Converts an <see cref="EarlierSave"/> before a merge or a deletion can hide which of its entries are outdated.</summary>
sealed class FormerSaves(LiveHost host, DomainDisks poolDisks, SavedGuests saved)
{
    public async Task ConvertAllAsync()
    {
        if (host.Upgrades.IsDone(Upgrade.Saves))
        {
            return;
        }
        var former = saved.Runs.Domains().Where(domain => NeedsConversion(saved.Runs.Read(domain))).ToList();
        var all = former is [] ? [] : await host.Volumes.ReadAsync();
        var saves = new Lazy<List<DomainXml>>(() => host.Libvirt.CanReadFiles ? LibvirtFiles.Saved(host.Libvirt.Root) : []);
        foreach (var domain in former)
        {
            try
            {
                await RewriteAsync(domain, saves.Value.FindAll(save => save.Uuid == domain), all);
            }
            catch (Exception failed) when (Defects.IsExpected(failed))
            {
                host.Upgrades.Fail(Upgrade.Saves);
                var file = saved.Runs.PathOf(domain);
                host.Log.Warn($"{file} keeps the format of version 1.1.0 until the node starts again: {failed.Message}");
            }
        }
        // An entry stays unconverted while its disk is missing, and so does that of a run that has not ended.
        if (saved.Runs.Domains().All(domain => saved.Runs.Read(domain)?.Earlier is null))
        {
            host.Upgrades.Complete(Upgrade.Saves);
        }
    }

    /// <summary>Keeps those entries of 1.1.0 that describe the disks as they are, under the disks' ids.</summary>
    /// <param name="wanted">Only these volumes' images are examined; null for all.</param>
    public static async Task<SavedRun> ConvertAsync(SavedRun run, SavedRuns runs, IReadOnlyList<VolumeInfo> all, List<VolumeInfo>? wanted)
    {
        if (run.Earlier is not { } save)
        {
            return run;
        }
        bool IsWanted(VolumeInfo top) => wanted is null || wanted.Exists(one => one.Slot?.Image == top.Slot!.Image);

        var map = save.DisksIn(all);
        foreach (var top in map.Tops.Where(IsWanted))
        {
            var content = await runs.ContentOfAsync(top, all);
            if (save.HasLeft(map.AddressOf(top), SnapshotList.ChainOf(top, all), content))
            {
                run = run.With(top, map, content);
            }
        }
        return run with { Earlier = save.MissingFrom(all), Tops = run.Tops.SetItems(save.TopsIn(map, all)) };
    }

    static bool NeedsConversion(SavedRun? run) => run is { HasEnded: true, Earlier: not null };

    /// <param name="saves">The domain's managed save, if it has one.</param>
    async Task RewriteAsync(Guid domain, List<DomainXml> saves, IReadOnlyList<VolumeInfo> all)
    {
        var run = saved.Runs.Read(domain);
        if (!NeedsConversion(run))
        {
            return;
        }
        var converted = await ConvertAsync(run!, saved.Runs, all, wanted: null);
        var map = DiskMap.Of(all);
        // Version 1.1.0 did not record read-only disks. A template needs no entry.
        foreach (var source in saves.SelectMany(save => ReadOnlySourcesOf(save, all)))
        {
            if (source.Slot?.Role != VolumeRole.Shared && !converted.Disks.ContainsKey(map.AddressOf(source)))
            {
                converted = converted.With(source, map, await saved.Runs.ContentOfAsync(source, all));
            }
        }
        saved.Runs.Update(domain, now => now?.Id == converted.Id ? converted : now);
    }

    IEnumerable<VolumeInfo> ReadOnlySourcesOf(DomainXml save, IReadOnlyList<VolumeInfo> all)
    {
        var readers = poolDisks.Of(save).Where(disk => disk.Xml.ReadOnly);
        return saved.FindDisks(save, readers, all).Select(found => found.Top).OfType<VolumeInfo>();
    }
}
