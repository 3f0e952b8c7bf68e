using OvirtSpm.Formats.Volume;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Node.Offline;

/// <summary>The layers that a <see cref="RescueExport"/> reads.</summary>
/// <remarks>No SPM ever finishes an operation or records a size on a snapshot of the storage, so both are done in memory.</remarks>
/// <param name="all">All volumes of the domain.</param>
/// <param name="isDecided">G2: whether a mark's operation has a commit decision.</param>
/// <param name="rawCapacity">Returns the <see cref="RawSize"/> of a raw volume.</param>
/// <param name="truncation">Tells why the image of a volume is incomplete; null if it is complete.</param>
sealed class RescueChain(
    IReadOnlyList<VolumeInfo> all, Func<LiveMark, Task<bool>> isDecided, Func<VolumeInfo, Task<long?>> rawCapacity,
    Func<VolumeInfo, Task<string?>> truncation)
{
    /// <summary>Describes an unfinished operation on the disk; null if there is none.</summary>
    public string? Warning { get; private set; }

    /// <returns>The layers, the top first.</returns>
    public async Task<IReadOnlyList<VolumeInfo>> ReadAsync(VolumeInfo volume)
    {
        var top = await ChooseTopAsync(volume);
        List<VolumeInfo> chain = [];
        foreach (var layer in GuestDisk.Chain(top, uuid => Find(uuid) is { } below ? Unmarked(Legal(below)) : null))
        {
            if (await truncation(GuestDisk.Usable(layer, readOnly: true, all)) is { } fault)
            {
                throw Refusal.Damaged($"volume {layer.Name} cannot be exported: {fault}.");
            }
            var slot = layer.Slot!;
            var bytes = slot.Format == VolumeFormat.Raw ? await rawCapacity(layer) : null;
            chain.Add(bytes > slot.CapacityBytes ? layer with { Slot = slot with { CapacityBytes = bytes.Value } } : layer);
        }
        return chain;
    }

    /// <summary>Finds the layer that has the guest's newest data.</summary>
    async Task<VolumeInfo> ChooseTopAsync(VolumeInfo volume)
    {
        switch (volume.Mark)
        {
            case { Kind: LiveKind.Spare }:
                throw Refusal.Conflict($"volume {volume.Name} cannot be exported: it is a temporary volume of an operation, not a disk.");
            case { Kind: LiveKind.Arrival } mark when !await isDecided(mark):
                throw Refusal.Conflict($"volume {volume.Name} cannot be exported: it is the incomplete copy of a disk that was being "
                    + "moved here. Export the disk from the domain that it came from.");
            case { Kind: LiveKind.Departure } mark when await isDecided(mark):
                Warning = $"volume {volume.Name} had been moved to another domain, which has its newer data";
                break;
            case { Kind: LiveKind.Commit } mark when await isDecided(mark) && Find(volume.Parent) is { } parent:
                // The guest has switched to the parent, so the marked volume would hide its newer writes.
                Warn(volume);
                return parent with { Tags = parent.Tags with { PartOf = null } };
        }
        // An offline merge marks the upper volume as illegal before it clears the parent's mark. Its data is still intact then.
        return Unmarked(Find(volume.Parent)?.Slot?.Legality == VolumeLegality.Illegal ? Legal(volume) : volume);
    }

    VolumeInfo? Find(Guid uuid) => uuid == Guid.Empty ? null : all.FirstOrDefault(volume => volume.Uuid == uuid);

    VolumeInfo Unmarked(VolumeInfo volume)
    {
        if (volume.Mark is null or { Kind: LiveKind.Unknown })
        {
            return volume;
        }
        Warn(volume);
        return volume with { Slot = LiveMark.Without(volume.Slot!) };
    }

    /// <summary>The target of an offline merge is illegal, but consistent when it is read through the volume above it.</summary>
    VolumeInfo Legal(VolumeInfo volume)
    {
        if (volume.Slot is not { Legality: VolumeLegality.Illegal } slot)
        {
            return volume;
        }
        Warn(volume);
        return volume with
        {
            Slot = slot with { Legality = VolumeLegality.Legal },
            Problems = new([.. volume.Problems.Where(problem => problem.Kind != VolumeProblemKind.Illegal)]),
        };
    }

    void Warn(VolumeInfo volume) =>
        Warning ??= $"an operation on volume {volume.Name} had not finished. The export has the content that a guest read at that moment";
}
