namespace OvirtSpm.Storage.LvmThin;

/// <summary>A new owner's recovery: activates the volumes, removes drafts and replaced LVs, and makes templates read-only.</summary>
sealed class ThinTidying(ThinStore store)
{
    public async Task RunAsync(ThinGroup group)
    {
        // Ignore failures: the domain must open so that its warnings can report them.
        if (Unmapped(group) is { Count: > 0 } unmapped)
        {
            await store.Lvm.TryAsync("lvchange", ["-ay", .. unmapped]);
        }
        var seen = group.Finished.ToHashSet();
        if (group.All.Where(volume => !seen.Contains(volume)).Select(store.NameOf).ToList() is { Count: > 0 } left)
        {
            await store.Lvm.TryAsync("lvremove", left);
        }
        if (group.Finished.Where(volume => volume.Notes.IsTemplate && volume.Logical.Status.Contains("WRITE")).Select(store.NameOf).ToList() is { Count: > 0 } open)
        {
            await store.Lvm.TryAsync("lvchange", ["-pr", .. open]);
        }
    }

    List<string> Unmapped(ThinGroup group) =>
    [
        .. store.Pool.StateOf(group) is null ? (string[])[$"{group.Group.Name}/{group.Pool.Name}"] : [],
        .. group.Finished.Where(volume => !volume.Logical.Flags.Contains("ACTIVATION_SKIP") && store.Kernel.Find(group.MapOf(volume.Logical)) is null).Select(store.NameOf),
    ];
}
