namespace OvirtSpm.VolumeOps.Images;

/// <summary>Stores the names that <see cref="OvirtNames"/> derives from a chain, before a request changes that chain.</summary>
/// <remarks>The top is written first. The disk then has the same names after each write, so an interruption needs no recovery.</remarks>
static class ImpliedNames
{
    public static async Task StoreAsync(IPoolRequest request, ImageWork work)
    {
        foreach (var reference in ChangedBy(request, work).OfType<string>())
        {
            // Fast path: most disks have no implied names, and need no scan of the domain.
            if (Find(reference, work) is not { Slot: { } slot } volume
                || slot.Role != VolumeRole.Internal && !HasImplied(OvirtNames.LayersOf(volume, work.Find)))
            {
                continue;
            }
            var tops = DiskMap.Of(work.Volumes).TopsIn(slot.Image)
                .Where(one => one.ImpliedDescription is not null || OvirtNames.IsNamedByOvirt(one)).ToList();
            if (tops is [var top] && OvirtNames.LayersOf(top, work.Find) is var layers
                && HasImplied(layers) && layers.TrueForAll(layer => layer is { Mark: null, IsUsable: true } && !work.IsInUse(layer)))
            {
                await StoreAsync(layers, work);
            }
        }
    }

    static IEnumerable<string> ChangedBy(IPoolRequest request, ImageWork work) => request switch
    {
        VolumeChange.CreateSnapshot asked => (asked.With ?? []).Prepend(asked.Volume),
        VolumeChange.Resize or VolumeChange.Reduce or VolumeChange.Set { Description: null } => [],
        VolumeChange asked => [asked.Volume],
        // An overlay on a top that stores its own name changes no other layer's name.
        CreateVolumeRequest { Parent: { } parent }
            when Find(parent, work) is not { Slot.Role: VolumeRole.Leaf, ImpliedDescription: null } => [parent],
        CreateVolumeRequest { Replaces: { } disk } => [disk],
        // Deleting a layer by its UUID rolls the disk back. Deleting the disk by its name must not pass the name on to a snapshot.
        DeleteVolumeRequest { WithSnapshots: false } asked
            when !Guid.TryParse(asked.Volume, out var uuid) || work.Find(uuid) is null => [asked.Volume],
        LiveStep.Overlays asked => asked.Layers.Select(layer => $"{layer.Disk}"),
        LiveStep.Join asked => [$"{asked.Volume}"],
        LiveStep.Departure asked => [$"{asked.Volume}"],
        _ => [],
    };

    static bool HasImplied(List<VolumeInfo> layers) => layers.Exists(layer => layer.ImpliedDescription is not null);

    static async Task StoreAsync(List<VolumeInfo> layers, ImageWork work)
    {
        using var locked = work.Locks.Take(layers.Select(layer => layer.Uuid));
        if (work.Find(layers[0].Uuid)?.ImpliedDescription is { } description)
        {
            await work.WriteSlotAsync(layers[0], slot => slot with { Description = description });
        }
        // Write the layers with an alias last: as long as one remains, the next request resumes this work.
        foreach (var (upper, lower) in layers.Zip(layers.Skip(1)).OrderBy(pair => pair.Second.Alias is not null))
        {
            if (work.Find(lower.Uuid) is { Slot: { } stored } now && !stored.IsSnapshot()
                && (now.Alias is null || now.ImpliedDescription is not null))
            {
                string[] texts = [now.ImpliedDescription ?? stored.Description, DiskAlias.Describe(now.Alias ?? ""), ""];
                await work.WriteSlotAsync(now, slot => texts
                    .Select(text => slot.AsSnapshot(upper.Slot!.CreatedUnixSeconds) with { Description = text })
                    .FirstOrDefault(ImageLabels.Fits, slot));
            }
        }
    }

    public static VolumeInfo? Find(string reference, ImageWork work)
    {
        try
        {
            return work.Find(reference);
        }
        catch (Refusal)
        {
            // The request reports an unknown volume itself, unless it repeats a request that removed the volume.
            return null;
        }
    }
}
