using OvirtSpm.Formats;

namespace OvirtSpm.Storage.Block.Spm.Devices;

/// <summary>Keeps oVirt's list of devices, in the group's tags, in step with the physical volumes.</summary>
static class DeviceTags
{
    /// <summary>Edits both the physical volumes and the tags, or neither, because other requests share the draft.</summary>
    /// <returns>Why nothing was changed; null on success.</returns>
    public static string? Change(VolumeGroupDraft draft, LvmUuid? removed, Func<VolumeGroupDraft, IEnumerable<EditOutcome>> edit) =>
        Apply(new VolumeGroupDraft(draft.From), removed, edit) ?? Apply(draft, removed, edit);

    static string? Apply(VolumeGroupDraft draft, LvmUuid? removed, Func<VolumeGroupDraft, IEnumerable<EditOutcome>> edit)
    {
        if (DomainMetadata.TryParse(draft.Tags, out var before, out var where) is var error && error != DomainError.None)
        {
            return $"the domain's description in the tags is not valid: {Explanation.Of(error, where)}";
        }
        if (edit(draft).FirstOrDefault(outcome => outcome is not (EditOutcome.Done or EditOutcome.AlreadyThere)) is { } failed)
        {
            return (failed as EditOutcome.Refused)?.Reason ?? "the device no longer belongs to the domain";
        }
        var sizes = draft.PhysicalVolumes.ToDictionary(pv => $"{pv.Uuid}", pv => pv.ExtentCount);
        List<PhysicalVolumeEntry> entries = [];
        foreach (var entry in before!.PhysicalVolumes.Where(entry => entry.Uuid != $"{removed}"))
        {
            entries.Add(entry with
            {
                ExtentCount = sizes.GetValueOrDefault(entry.Uuid, entry.ExtentCount), MapOffset = entries.Sum(one => one.ExtentCount),
            });
        }
        var after = before with { PhysicalVolumes = [.. entries] };
        return (draft.ReplaceVgTags(before.ToTags(), after.ToTags()) as EditOutcome.Refused)?.Reason;
    }
}
