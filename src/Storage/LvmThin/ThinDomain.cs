using OvirtSpm.Formats.Domain;
using OvirtSpm.Linux;
using OvirtSpm.Storage.Local.Kernel;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>Creates, adopts, releases and removes LVM thin domains, on a dedicated disk or in an existing volume group.</summary>
static class ThinDomain
{
    /// <summary>A pool tag: the volume group was created for the domain, and is removed with it.</summary>
    const string OwnGroup = "SPM_OWN_GROUP";

    /// <param name="Wipe">Overwrite existing data, unless the device is in use or belongs to a volume group.</param>
    public sealed record Options(Guid Uuid, StoreSettings Settings, string Device, bool Wipe);

    /// <summary>Creates a domain in a new volume group that spans the device.</summary>
    public static async Task CreateAsync(string name, Options options)
    {
        if (GroupRules.NameProblem(name) is { } bad)
        {
            throw Refusal.Invalid($"vg:{name}: {bad}.");
        }
        var lvm = new Lvm();
        if ((await HostTool.CaptureAsync("lvm2", "vgs", name)).ExitCode == 0)
        {
            throw Refusal.Conflict($"volume group {name} already exists: 'spm domain adopt --domain vg:{Shell.Word(name)} "
                + "--pool-size SIZE' creates a "
                + "domain alongside its contents; or choose another name.");
        }
        await PrepareAsync(options.Device, options.Wipe);
        await lvm.RunAsync($"cannot create a volume group on {options.Device}", "vgcreate", "--metadatasize", "16m", name, options.Device);
        try
        {
            using var reader = await GroupReader.OpenAsync(name);
            var group = await reader.ReadAsync();
            await CreatePoolAsync(lvm, group, NewThinPool.In(group, group.FreeExtents * group.ExtentSizeBytes), options.Uuid,
                [OwnGroup, .. ThinGroup.TagsOf(options.Settings), .. Lost(options.Uuid)]);
        }
        catch
        {
            await lvm.TryAsync("vgremove", name);
            await lvm.TryAsync("pvremove", options.Device);
            throw;
        }
    }

    /// <summary>Plans and validates an adoption without writing anything.</summary>
    /// <param name="limitBytes">The maximum size of the pool; not needed for a domain that was released.</param>
    public static async Task<ThinAdoption> PlanAsync(string name, long? limitBytes)
    {
        using var reader = await GroupReader.OpenAsync(name);
        var group = await reader.ReadAsync();
        if (group.Tags.FirstOrDefault(tag => tag is DomainTag.Ready or DomainTag.Unready || tag.StartsWith(DomainTag.Prefix, StringComparison.Ordinal)) is { } tag)
        {
            throw Refusal.Conflict($"vg:{name} is a shared storage domain (tag {tag}), which lvm2 on a single host must not change. "
                + $"Specify its device instead of vg:{name}.");
        }
        var former = group.LogicalVolumes.Select(volume => (volume, Id: ThinTags.IdOf(volume.Tags, ThinTags.Pool))).FirstOrDefault(one => one.Id is not null);
        if (former.Id is { } uuid)
        {
            return new ThinAdoption(group, uuid, null, null, IsDone: ThinTags.IdOf(group.Tags, ThinTags.Domain) is not null);
        }
        var extent = group.ExtentSizeBytes;
        var limit = ((limitBytes
            ?? throw Refusal.Invalid("specify --pool-size: the maximum space that the pool may use in the group, "
                + "such as 100G.")) + extent - 1) / extent * extent;
        return limit > group.FreeExtents * extent
            ? throw Refusal.NoSpace($"vg:{name} has {SizeText.Format(group.FreeExtents * extent)} free, "
                + $"but --pool-size is {SizeText.Format(limit)}. Specify a smaller size, or add a device with "
                + $"'vgextend {Shell.Word(name)} DEVICE'.")
            : new ThinAdoption(group, Guid.NewGuid(), NewThinPool.In(group, limit), limit, IsDone: false);
    }

    /// <returns>The plan that was carried out.</returns>
    public static async Task<ThinAdoption> AdoptAsync(string name, long? limitBytes, CancellationToken stop)
    {
        // Without the lock, concurrent adoptions would create two pools.
        using var alone = await StoreLock.TakeAsync(ThinStore.LockOf(name), $"vg:{name}", null, stop);
        var (plan, lvm) = (await PlanAsync(name, limitBytes), new Lvm());
        if (plan.Pool is { } pool)
        {
            await CreatePoolAsync(lvm, plan.Group, pool, plan.Domain, ThinGroup.TagsOfLimit(plan.LimitBytes));
        }
        else if (!plan.IsDone)
        {
            await JoinAsync(lvm, plan.Group.Name, plan.Domain);
        }
        return plan;
    }

    /// <summary>Removes the domain tag. The volumes remain, and adopting the group finds them again.</summary>
    public static async Task ReleaseAsync(string name, bool yes, Func<Guid, ITemplateServers> templates, CancellationToken stop)
    {
        await using var store = await ThinStore.OpenAsync(name, templates, null, stop);
        if ((await store.ListAsync()).FirstOrDefault(volume => volume.Notes.IsLinked) is { } linked)
        {
            throw Refusal.Conflict($"vg:{name}: cannot release the domain: lvm2 alone would return zeros where volume "
                + $"{LocalDescription.Called(linked.Notes)} reads from its template. Make it independent first with 'spm volume collapse "
                + $"{Shell.Word(linked.Name)}'.");
        }
        if (!yes)
        {
            throw Refusal.Conflict($"vg:{name}: no node could serve domain {store.Uuid} afterwards; "
                + $"its {(await store.ListAsync()).Count} volumes would remain as logical volumes. Add --yes to release it.");
        }
        await RefuseUsedAsync(store, "released");
        await LeaveAsync(store, name);
    }

    /// <summary>Removes the domain and its volumes, and the volume group if it was created for the domain. Foreign LVs are kept.</summary>
    /// <returns>A message about what was kept; null if everything was removed.</returns>
    public static async Task<string?> RemoveAsync(string name, bool yes, Func<Guid, ITemplateServers> templates, CancellationToken stop)
    {
        await using var store = await ThinStore.OpenAsync(name, templates, null, stop);
        var volumes = await store.ListAsync();
        if (!yes)
        {
            throw Refusal.Conflict($"vg:{name}: domain {store.Uuid} with {volumes.Count} volumes would be lost. Add --yes to remove it.");
        }
        await RefuseUsedAsync(store, "removed");
        var group = await store.ReadGroupAsync();
        await PreallocatedVolumes.RefuseOthersSnapshotsAsync(group, group.All, $"vg:{name} was not changed");
        var pool = $"{name}/{group.Pool.Name}";
        // Keep the pool if it contains foreign volumes, which would be removed with it.
        var inside = await Lvm.ReportAsync("lvs", "lv_name", "-S", $"pool_lv={group.Pool.Name}", name);
        var others = inside.Except(group.All.Select(volume => volume.Name)).ToList();
        // Remove the domain tag first, so that a crash leaves a released domain, which can be adopted again.
        await LeaveAsync(store, name);
        await store.Lvm.RunAsync($"volumes of vg:{name} were not removed", "lvremove", [.. group.All.Select(store.NameOf), .. others.Count == 0 ? (string[])[pool] : []]);
        new KeptVolumes(store.Uuid).ForgetAll();
        foreach (var template in volumes.Where(volume => volume.Notes.From is not null))
        {
            await templates(store.Uuid).ForgetAsync(template.Uuid);
        }
        if (others.Count > 0)
        {
            await store.Lvm.RunAsync($"cannot remove the tags of {pool}", "lvchange", [.. Lvm.Remove(group.Pool.Tags), pool]);
            return $"{pool} was kept, because it contains volumes that do not belong to the domain: {string.Join(", ", others)}.";
        }
        bool IsForeign(LogicalVolume lv) => lv.IsVisible && lv.Name != group.Pool.Name && group.All.All(ours => ours.Name != lv.Name);
        var rest = group.Group.LogicalVolumes.Where(IsForeign).Select(volume => volume.Name).ToList();
        if (rest.Count > 0 || !group.Pool.Tags.Contains(OwnGroup))
        {
            return $"volume group {name} was kept"
                + (rest.Count > 0 ? $", with volumes that do not belong to the domain: {string.Join(", ", rest)}"
                    : ": it existed before the domain")
                + ".";
        }
        // Query lvm2, because the device paths in the metadata may refer to other disks after a reboot.
        var devices = await Lvm.ReportAsync("vgs", "pv_name", name);
        await store.Lvm.RunAsync($"cannot remove volume group {name}", "vgremove", name);
        await store.Lvm.RunAsync("cannot remove the labels from its devices", "pvremove", devices);
        return null;
    }

    /// <summary>Removes a group with all its volumes. Fails while one of them is open.</summary>
    /// <returns>lvm2's error message, or null if the group was removed.</returns>
    public static async Task<string?> DiscardAsync(string name)
    {
        var error = await new Lvm().TryAsync("vgremove", "-f", name);
        File.Delete(ThinStore.LockOf(name));
        return error;
    }

    static async Task CreatePoolAsync(Lvm lvm, VolumeGroup group, NewThinPool pool, Guid domain, IEnumerable<string> tags)
    {
        await lvm.RunAsync($"cannot create a thin pool in vg:{group.Name}",
            "lvcreate", pool.Arguments(group.Name, [ThinTags.Pool + domain, .. tags]));
        await JoinAsync(lvm, group.Name, domain);
    }

    /// <summary>Adds the domain tag to the group. This is the last step, because it makes the domain exist.</summary>
    static Task JoinAsync(Lvm lvm, string name, Guid domain) => lvm.RunAsync($"vg:{name} is not a domain yet",
        "vgchange", "--addtag", ThinTags.Domain + domain, name);

    static Task LeaveAsync(ThinStore store, string name) => store.Lvm.RunAsync($"vg:{name} is still a domain",
        "vgchange", "--deltag", ThinTags.Domain + store.Uuid, name);

    static async Task RefuseUsedAsync(ThinStore store, string done)
    {
        foreach (var volume in await store.ListAsync())
        {
            if (volume.Use != VolumeUse.None || await store.FindUserAsync(volume) is not null)
            {
                throw Refusal.Conflict($"{store.Place}: the domain cannot be {done}: "
                    + $"volume {LocalDescription.Called(volume.Notes)} is in use on this host. Deactivate it first.");
            }
        }
    }

    /// <summary>The tags that list the volumes of an earlier domain with this UUID, whose disk was lost.</summary>
    static IEnumerable<string> Lost(Guid domain) => new KeptVolumes(domain).Read().SelectMany(ThinTags.OfKnown);

    static async Task PrepareAsync(string device, bool wipe)
    {
        if (!DeviceOpening.IsBlockDevice(device))
        {
            throw Refusal.Invalid(
                $"{device} is not a block device. lvm2 needs a disk, a partition, or a loop device (losetup) backed by a file.");
        }
        var (code, owner, _) = await HostTool.CaptureAsync("lvm2", "pvs", "--noheadings", "-o", "vg_name", device);
        if (code == 0 && owner.Trim() is { Length: > 0 } other)
        {
            throw Refusal.Conflict($"{device} belongs to volume group {other}. 'spm domain adopt --domain vg:{Shell.Word(other)} "
                + "--pool-size SIZE' "
                + "creates a domain alongside its contents; 'vgreduce' removes the device from the group.");
        }
        DeviceOpening.RefuseUsed(device);
        var found = (await HostTool.RunAsync("util-linux", "wipefs", "--noheadings", "-O", "TYPE", device)).Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Distinct().ToList();
        if (found.Count > 0 && !wipe)
        {
            throw Refusal.Conflict($"{device} already contains data: {string.Join(", ", found)}. --wipe overwrites it.");
        }
        await (wipe ? Task.CompletedTask : SharedDomainRemains.RefuseAsync(device));
        if (found.Count > 0)
        {
            await HostTool.RunAsync("util-linux", "wipefs", "-q", "-a", device);
        }
    }
}

/// <param name="Pool">The pool to create; null if the group already has one.</param>
/// <param name="IsDone">The group is already a domain.</param>
sealed record ThinAdoption(VolumeGroup Group, Guid Domain, NewThinPool? Pool, long? LimitBytes, bool IsDone);
