using System.Collections.Immutable;

namespace OvirtSpm.Storage.Files;

/// <summary>A volume that programs of this host may open.</summary>
sealed record ActiveFile(FileVolume File, VolumeUser Entry)
{
    public Guid Volume => File.Uuid;

    public bool ReadOnly => Entry.Use == VolumeUse.Read;

    public bool IsExclusive => Entry.Use == VolumeUse.Exclusive;

    /// <summary>The volume is active only as a backing layer of another volume.</summary>
    public bool IsBelow { get; init; }

    /// <summary>The volume was restored from its entry at startup. The node may have crashed between two layers of a disk.</summary>
    public bool IsRestored { get; init; }
}

/// <summary>Makes disks usable on this host: each volume of a chain gets an entry in <see cref="VolumeUses"/>, and the guest opens the files itself.</summary>
/// <remarks>
/// Guests therefore keep running without the node. An entry keeps the SPM from changing a volume between its activation and QEMU's opening
/// of the file. From then on, QEMU's locks protect it (F2), regardless of the entry.
/// </remarks>
sealed partial class FileActivator(FileDomain domain, Membership membership, VolumeUses uses)
{
    readonly SemaphoreSlim changing = new(1);
    readonly WriteProtection protection = new(domain.Share);
    ImmutableDictionary<Guid, ActiveFile> active = ImmutableDictionary<Guid, ActiveFile>.Empty;

    SupersededUses Superseded => new(domain, membership, uses, Find);

    public IEnumerable<ActiveFile> Active => active.Values;

    public ActiveFile? Find(Guid volume) => active.GetValueOrDefault(volume);

    /// <summary>The file's absolute path on this host.</summary>
    public string PathOf(FileVolume file) => $"{domain.Path}/{file.Path}";

    public ActiveFile? FindByPath(string path) => active.Values.FirstOrDefault(there => PathOf(there.File) == path);

    /// <returns>The volume's chain, top first.</returns>
    public async Task<IReadOnlyList<ActiveFile>> ActivateAsync(string reference, bool readOnly, bool exclusive)
    {
        if (readOnly && exclusive)
        {
            throw Refusal.Invalid("a volume can be exclusive only when it is activated for writing. Leave out --exclusive or --read-only.");
        }
        using var turn = await changing.EnterAsync();
        RefuseWithoutHostId();
        var before = await domain.Storage.RecentAsync(reference);
        var volume = GuestDisk.Usable(before.Find(reference), readOnly, before.All);
        var use = readOnly ? VolumeUse.Read : exclusive ? VolumeUse.Exclusive : VolumeUse.Write;
        if (Find(volume.Uuid) is { IsBelow: false } there && there.Entry.Use != use)
        {
            throw Refusal.Conflict($"volume {volume.Name} is active here {(there.ReadOnly ? "read-only" : there.IsExclusive ? "exclusively" : "for writing")}; deactivate it first.");
        }
        AdoptOrphans(before, volume.Uuid);
        return await ActivateAsync(ChainOf(before, volume.Name), use);
    }

    /// <summary>
    /// Writes the entries from the base up, so that a merge or deletion of any layer sees them, and then rereads the chain in case it has
    /// changed.
    /// </summary>
    async Task<IReadOnlyList<ActiveFile>> ActivateAsync(IReadOnlyList<FileVolume> chain, VolumeUse use)
    {
        var added = new List<ActiveFile>();
        var met = new List<VolumeUser>();
        try
        {
            foreach (var layer in chain.Reverse().Where(layer => Find(layer.Uuid) is null))
            {
                var isLeaf = layer == chain[0];
                if (!uses.TryHold(layer.Uuid))
                {
                    throw Refusal.Conflict($"volume {layer.Info.Name} is being changed on this node; try again when that is done.");
                }
                var entry = VolumeUser.Of(membership, layer.Uuid, isLeaf ? use : VolumeUse.Read);
                added.Add(new ActiveFile(layer, entry) { IsBelow = !isLeaf });
                var others = await uses.PutAsync(entry);
                await RefuseUsedAsync(layer, entry, others);
                met.AddRange(others);
            }
            var now = await domain.Storage.RecentAsync(chain[0].Info.Name);
            GuestDisk.Usable(now.Find(chain[0].Info.Name), use == VolumeUse.Read, now.All);
            var settled = ChainOf(now, chain[0].Info.Name);
            if (!settled.Select(layer => layer.Uuid).SequenceEqual(chain.Select(layer => layer.Uuid)))
            {
                throw Refusal.Conflict($"the chain of volume {chain[0].Info.Name} changed while it was being activated; try again.");
            }
            foreach (var layer in settled)
            {
                if (await ShareCheck.HeaderFaultAsync(domain.Storage, now, layer) is { } fault)
                {
                    throw Refusal.Conflict($"volume {layer.Info.Name} cannot be used: {fault}.");
                }
            }
            await ForeignOverlay.RefuseAsync(domain.Storage, settled[0]);
            await protection.SetAsync(settled.Skip(1));
            await (use == VolumeUse.Read ? Task.CompletedTask : protection.LiftAsync(settled[0]));
            // R12: check again, because slow storage may have delayed this call past the deadline.
            RefuseWithoutHostId();
            active = active.AddRange(added.Select(there => KeyValuePair.Create(there.Volume, there)));
            if (Find(chain[0].Uuid) is { } asked)
            {
                active = active.SetItem(asked.Volume, asked with { IsBelow = false, IsRestored = false });
            }
            IReadOnlyList<ActiveFile> activated = [.. settled.Select(layer => Find(layer.Uuid)! with { File = layer })];
            await Superseded.AfterActivationAsync(activated, met);
            return activated;
        }
        catch
        {
            await RemoveAsync(added);
            throw;
        }
    }

    /// <param name="force">Deactivate even if a program has the file open. That program keeps the file and its locks.</param>
    public async Task DeactivateAsync(Guid volume, bool force, Func<string> users)
    {
        using var turn = await changing.EnterAsync();
        var there = Find(volume);
        if (there is null && !active.Values.Any(other => other is { IsRestored: true, ReadOnly: true }))
        {
            return;
        }
        var files = await domain.Storage.RecentAsync();
        AdoptOrphans(files, volume);
        var chains = active.Values.Where(other => !other.IsBelow && other.Volume != volume && files.Find(other.Volume) is not null)
            .Select(other => (Top: other, Layers: ChainOrSelf(files, other.Volume))).ToList();
        if (chains.FirstOrDefault(chain => chain.Layers.Contains(volume)) is { Top: { } user })
        {
            if (there is { ReadOnly: true, IsBelow: false })
            {
                // Drop the explicit activation, but keep the volume active as a backing layer.
                active = active.SetItem(volume, there with { IsBelow = true });
                return;
            }
            throw Refusal.Conflict($"volume {volume} is a parent of {user.Volume}, which is active here; deactivate that one first.");
        }
        if (!force && there is { ReadOnly: false } && domain.Storage.IsOpen(there.File)
            && !(await uses.AllAsync()).Any(other => other.Volume == volume && other.HostId != there.Entry.HostId))
        {
            throw Refusal.Conflict(
                $"volume {volume}{(there.File.Info.Alias is { } alias ? $" ('{alias}')" : "")} is in use by {users()}. "
                    + "Stop that first. With --force it is marked as deactivated, but the program keeps the file open and locked.");
        }
        var needed = chains.SelectMany(chain => chain.Layers).ToHashSet();
        var below = ChainOrSelf(files, volume).Where(layer => layer != volume && !needed.Contains(layer)).Select(Find).OfType<ActiveFile>().Where(layer => layer.IsBelow);
        // If the disk was not active, remove only idle layers: after a merge, a guest may be running on the parent.
        await RemoveAsync(
            there is null ? [.. below.Where(layer => layer.ReadOnly && !domain.Storage.IsOpen(layer.File))] : [there, .. below]);
    }

    /// <summary>
    /// Synchronizes the active volumes with this host's stored entries, which survive a node restart and may have been removed by an
    /// operator (R11).
    /// </summary>
    /// <returns>A message about the activations of an earlier boot, if any were removed.</returns>
    public async Task<IReadOnlyList<string>> FollowAsync()
    {
        using var turn = await changing.EnterAsync();
        var all = await uses.AllAsync();
        var own = all.Where(user => user.HostId == membership.Identity.HostId && user.Use != VolumeUse.Work).ToList();
        var machine = VolumeUser.OwnerOf(membership.Identity.MapOwner);
        foreach (var gone in active.Values.Where(there => !own.Exists(user => user.Volume == there.Volume)))
        {
            Forget(gone);
        }
        var found = own.Where(user => user.Owner == machine && Find(user.Volume) is null).ToList();
        if (found.Count > 0)
        {
            var files = await domain.Storage.RecentAsync();
            var known = found.Select(user => (User: user, File: files.File(user.Volume))).Where(one => one.File is not null && uses.TryHold(one.User.Volume)).ToList();
            var under = known.SelectMany(one => ChainOrSelf(files, one.User.Volume).Skip(1)).ToHashSet();
            active = active.AddRange(known.Select(one => KeyValuePair.Create(one.User.Volume, new ActiveFile(one.File!, one.User)
            {
                IsBelow = under.Contains(one.User.Volume), IsRestored = true,
            })));
            // A snapshot that a node of version 1.4.0 took during an upgrade is still writable.
            var parents = known.Where(one => one.User.Use == VolumeUse.Read && under.Contains(one.User.Volume));
            await protection.SetAsync(parents.Select(one => one.File!));
        }
        if (!membership.IsValid)
        {
            return [];
        }
        // Guests of an earlier boot are gone. Those of another machine that had this host id are protected by their file locks.
        var former = own.Where(user => user.Owner != machine).ToList();
        foreach (var entry in former)
        {
            await uses.RemoveAsync(entry);
        }
        foreach (var there in active.Values.Where(there => there.Entry.Generation != membership.Generation))
        {
            var renewed = there.Entry with { Generation = membership.Generation };
            await uses.PutAsync(renewed);
            active = active.SetItem(there.Volume, there with { Entry = renewed });
        }
        await Superseded.CheckAsync(all);
        return former.Count == 0 ? [] : [$"{former.Count} volumes were active here before this host rebooted; "
            + "they are no longer active"];
    }

    /// <summary>Refreshes the allocated sizes of the active files, for display.</summary>
    public async Task MeasureAsync()
    {
        foreach (var there in active.Values)
        {
            if (await domain.Share.StatAsync(there.File.Path) is { } now && Find(there.Volume) is { } still)
            {
                ImmutableInterlocked.TryUpdate(ref active, still.Volume, still with { File = still.File with { Info = still.File.Info with { AllocatedBytes = now.AllocatedBytes } } }, still);
            }
        }
    }

    /// <summary>
    /// Treats the disk's restored parents as backing layers, so that repeating an interrupted command completes it. A parent that a program
    /// has open counts as explicitly activated.
    /// </summary>
    void AdoptOrphans(FileTable files, Guid disk)
    {
        foreach (var layer in ChainOrSelf(files, disk).Skip(1).Select(Find))
        {
            if (layer is { IsRestored: true, ReadOnly: true, IsBelow: false } && !domain.Storage.IsOpen(layer.File))
            {
                active = active.SetItem(layer.Volume, layer with { IsBelow = true });
            }
        }
    }

    async Task RemoveAsync(IReadOnlyList<ActiveFile> gone)
    {
        foreach (var there in gone)
        {
            await uses.RemoveAsync(there.Entry);
            Forget(there);
        }
    }

    void Forget(ActiveFile there)
    {
        active = active.Remove(there.Volume);
        uses.Release(there.Volume);
    }

    void RefuseWithoutHostId()
    {
        if (!membership.IsValid)
        {
            // R12: a host without its host id activates nothing, but keeps its active volumes.
            throw Refusal.Unavailable("this node does not currently hold its host id, so it cannot activate volumes. See 'spm status'.");
        }
    }

    /// <summary>
    /// Fails on a conflicting entry of a host that may be alive. Any other host's entry counts only while the file is locked.
    /// </summary>
    async Task RefuseUsedAsync(FileVolume volume, VolumeUser mine, IReadOnlyList<VolumeUser> others)
    {
        bool Conflicts(VolumeUser user) =>
            user.Use is VolumeUse.Work or VolumeUse.Exclusive || (mine.Use != VolumeUse.Read && user.Use != VolumeUse.Read);
        foreach (var other in others.Where(Conflicts))
        {
            var isAlive = Superseded.MayBeAlive(other);
            if (isAlive || domain.Storage.IsOpen(volume))
            {
                var name = KnownHost.Label(other.HostId, (await membership.ReadRecordAsync(other.HostId))?.Name);
                throw Refusal.Conflict(other.Use == VolumeUse.Work
                    ? $"volume {volume.Info.Name} is being copied or changed by {name}; try again when its task in 'spm task list' is done."
                    : isAlive ? $"volume {volume.Info.Name} is active for writing on {name}. {Advice.FreeVolume}"
                    : $"volume {volume.Info.Name} was active on {name}, and its file is still open there. Once that host is down, "
                        + "the server releases the file within its lease time, usually 90 s.");
            }
        }
    }

    static IReadOnlyList<FileVolume> ChainOf(FileTable files, string name) => [.. GuestDisk.Chain(files.Find(name), files.Find).Select(info => files.File(info.Uuid)!)];

    /// <summary>The volume's chain, or only the volume if it is missing or its chain is broken.</summary>
    static IReadOnlyList<Guid> ChainOrSelf(FileTable files, Guid volume) =>
        files.Find(volume) is { } info && ImageChain.Of(info, files.Find) is ImageChain.Whole whole ? [.. whole.Volumes.Select(layer => layer.Uuid)] : [volume];
}
