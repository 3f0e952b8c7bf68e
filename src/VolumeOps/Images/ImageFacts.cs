using OvirtSpm.Formats;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Lets an operator override a volume's description, legality or generation, for example after an interrupted operation.</summary>
sealed class ImageFacts(ImageWork work)
{
    public async Task<VolumeInfo> SetAsync(VolumeInfo volume, VolumeChange.Set change)
    {
        if (change is { Description: null, Legality: null, NextGeneration: false, Temporary: null })
        {
            throw Refusal.Invalid("no change was specified. Add --description, --legality or --next-generation.");
        }
        var legality = change.Legality?.ToLowerInvariant() switch
        {
            null => (VolumeLegality?)null,
            "legal" => VolumeLegality.Legal,
            "illegal" => VolumeLegality.Illegal,
            _ => throw Refusal.Invalid($"legality '{change.Legality}' is unknown; use 'legal' or 'illegal'."),
        };
        using var locked = work.Locks.Take([volume.Uuid]);
        // A description does not affect guests, but a change of legality or generation requires that no host is using the volume.
        await using var hold = legality is null && !change.NextGeneration ? null : await work.HoldAsync([volume]);
        volume = ImageWork.Expect(LiveMarks.Unmarked(work.Find(volume.Name), "cannot be changed"), change.ExpectedGeneration);
        var slot = volume.Slot
            ?? throw Refusal.Conflict($"volume {volume.Name} has no valid slot; 'spm domain check --domain PATH' shows why.");
        // R48: an operator accepts the copy of an interrupted move by making it legal.
        if (!(legality is null ? volume.Tags : volume.Tags with { MovedFrom = null }).IsUsable)
        {
            throw Refusal.Conflict($"volume {volume.Name} cannot be changed: {string.Join("; ", volume.Problems.Select(p => p.Text))}.");
        }
        if (legality is not null && work.IsInUse(volume))
        {
            // A resumed merge interprets LEGAL as "not started", and would lose track of the data that it has already merged.
            throw Refusal.Unavailable(
                $"volume {volume.Name} is part of an unfinished operation. 'spm journal show' shows what it is waiting for.");
        }
        if (change.SnapshotTime is { } time && (slot.Role != VolumeRole.Internal || time is < 0 or > uint.MaxValue))
        {
            throw Refusal.Invalid("snapshotTime must be a Unix time in seconds, and applies only to a lower layer of a disk.");
        }
        VolumeSlot Changed(VolumeSlot now)
        {
            var next = now.WithDescription(change.Description ?? now.Description) with { Legality = legality ?? now.Legality };
            next = change.SnapshotTime is { } taken ? next.AsSnapshot(taken) : next;
            next = change.Temporary is { } isTemporary && next.IsSnapshot() ? next.WithTemporary(isTemporary) : next;
            return change.NextGeneration || change.ExpectedGeneration is not null ? next.WithNextGeneration() : next;
        }
        if (change.Description is null)
        {
            ImageWork.RefuseOverfull(volume, "cannot be changed", Changed);
        }
        else if (Changed(slot).Longest().Write(new byte[SlotGeometry.TextBytes]) is var error && error != SlotError.None)
        {
            throw Refusal.Invalid(
                $"the description does not fit in the volume's slot ({Explanation.Of(error, "")}). " +
                $"It must be one line of at most {VolumeSlot.MaximumDescriptionCharacters} characters.");
        }
        // An interrupted merge may have written to the volume without raising its generation.
        await (legality is VolumeLegality.Legal ? work.RenewVersionAsync(volume) : Task.CompletedTask);
        if (legality is VolumeLegality.Legal && volume.Has(VolumeProblemKind.HalfMerged))
        {
            await work.MarkPartAsync(volume, null);
        }
        volume = await work.WriteSlotAsync(volume, Changed);
        work.Fenced(volume.Name);
        return volume;
    }
}
