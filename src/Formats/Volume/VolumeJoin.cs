using System.Collections.Immutable;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Formats.Volume;

/// <summary>Combines an LV with its slot, and reports inconsistencies.</summary>
internal static class VolumeJoin
{
    public static VolumeInfo Join(
        Guid domain, VolumeFacts facts, VolumeTags tags, ImmutableArray<string> wrongTags, SlotReading? reading, ILookup<int, string> users)
    {
        var uuid = VolumeCatalogue.Uuid(facts.Name);
        var problems = new List<VolumeProblem>();
        void Add(VolumeProblemKind kind, string text) => problems.Add(new VolumeProblem(kind, text));

        if (uuid == Guid.Empty)
        {
            Add(VolumeProblemKind.NotAVolumeName, $"LV '{facts.Name}' is neither a special volume nor named by a UUID; this program does not change it");
        }

        foreach (var tag in wrongTags)
        {
            Add(VolumeProblemKind.WrongTag, $"tag '{tag}' is malformed or contradicts another tag of this LV; "
                + "correct it with lvchange --deltag while no node runs");
        }

        CheckProgress(tags, Add);
        if (tags.Slot is { } slot && users[slot].Count() > 1)
        {
            // If two volumes share a slot, updating either destroys the other's metadata.
            Add(VolumeProblemKind.SharedSlot,
                $"slot {slot} is also claimed by {string.Join(", ", users[slot].Where(name => name != facts.Name))}; " +
                "the image UUID in the slot determines which volume owns it");
        }

        // Until creation completes, the slot may contain anything, such as a deleted volume's text.
        var text = tags.Initializing ? null : reading?.Slot;
        if (tags.Slot is { } number && !tags.Initializing)
        {
            CheckSlot(domain, uuid, number, tags, reading, Add);
        }

        if (text is not null)
        {
            CheckSize(facts.SizeBytes, text, Add);
        }

        return new VolumeInfo(facts.Name, uuid, facts.SizeBytes, tags, text, new([.. problems]));
    }

    private static void CheckProgress(VolumeTags tags, Action<VolumeProblemKind, string> add)
    {
        if (tags.Initializing)
        {
            add(VolumeProblemKind.Initializing, "its creation has not completed; if no task is creating it, delete it");
            return;
        }

        if (tags.Removal != RemovalMark.None)
        {
            add(VolumeProblemKind.BeingRemoved, "its deletion has begun and completes when no host can write to the volume any more");
        }

        if (tags.MovedFrom is { } source)
        {
            add(VolumeProblemKind.Arriving,
                $"it is being moved here from domain {source} and becomes usable once it is deleted there; repeat 'spm volume move' to " +
                $"continue. If that domain is permanently lost, remove the tag {VolumeTags.MovedPrefix}{source} " +
                "(lvchange --deltag, while no node runs) and " +
                "set '--legality legal'");
        }

        var missing = string.Join(", ", new[] { tags.Image is null ? "IU_" : null, tags.Parent is null ? "PU_" : null, tags.Slot is null ? "MD_" : null }.OfType<string>());
        if (missing.Length > 0)
        {
            add(VolumeProblemKind.MissingTag, $"it lacks the tag(s) {missing}");
        }
    }

    private static void CheckSlot(Guid domain, Guid uuid, int number, VolumeTags tags, SlotReading? reading, Action<VolumeProblemKind, string> add)
    {
        if (reading is null)
        {
            add(VolumeProblemKind.UnreadableSlot, $"slot {number} could not be read");
            return;
        }

        if (reading.Slot is not { } slot)
        {
            add(VolumeProblemKind.UnreadableSlot, $"slot {number} is not valid: {Explanation.Of(reading.Error, reading.Key)}");
        }
        else
        {
            if (slot.Domain != domain || (tags.Image is { } image && slot.Image != image))
            {
                add(VolumeProblemKind.SlotOfAnother,
                    $"slot {number} describes image {slot.Image} of domain {slot.Domain}, which does not match the tags; " +
                    "it was written for another volume");
            }

            if (tags.Parent is { } parent && parent != slot.Parent)
            {
                add(VolumeProblemKind.ParentsDiffer,
                    $"the tag specifies parent {parent}, but slot {number} specifies {slot.Parent}; the parent in the slot is used");
            }

            if (slot.Legality != VolumeLegality.Legal && tags.MovedFrom is null)
            {
                add(VolumeProblemKind.Illegal, $"slot {number} marks it {slot.Legality}: an operation on its content has not completed");
            }
        }

        CheckRecord(uuid, number, reading, add);
    }

    private static void CheckRecord(Guid uuid, int number, SlotReading reading, Action<VolumeProblemKind, string> add)
    {
        if (reading.Agreement == SlotAgreement.AgreesWithPrevious)
        {
            add(VolumeProblemKind.ChangeNotFinished,
                $"a change to slot {number} was started but not written; its previous content is used");
        }
        else if (reading.Agreement is not (SlotAgreement.Agrees or SlotAgreement.NoRecord))
        {
            add(VolumeProblemKind.RecordContradicts, $"the record that belongs to slot {number} does not match it: {Contradiction(reading)}");
        }
        else if (reading.Record is { } record && record.Volume != uuid)
        {
            // A program that writes no records reassigned the slot, or a write was misdirected.
            add(VolumeProblemKind.SlotOfAnother, $"slot {number} was last written for volume {record.Volume}");
        }
    }

    private static string Contradiction(SlotReading reading) => reading.Agreement switch
    {
        SlotAgreement.OtherSlot => $"it was written for slot {reading.Record?.Slot}; the storage misdirected a write",
        SlotAgreement.OtherDomain => $"it was written in domain {reading.Record?.Domain}; the LUN may be a copy",
        SlotAgreement.DamagedRecord => Explanation.Of(reading.RecordError),
        _ => "another program wrote the slot later, or it is damaged; compare it with the qcow2 header",
    };

    private static void CheckSize(long sizeBytes, VolumeSlot slot, Action<VolumeProblemKind, string> add)
    {
        if (slot.Format == VolumeFormat.Raw && sizeBytes < slot.CapacityBytes)
        {
            add(VolumeProblemKind.SizeMismatch,
                $"it is raw with a capacity of {SizeText.Format(slot.CapacityBytes)}, but its LV has only {SizeText.Format(sizeBytes)}: " +
                "another program shrank it. 'spm metadata restore' restores earlier metadata; " +
                "lvextend would allocate different extents, which contain stale data");
        }
        else if (slot.Format == VolumeFormat.Cow && !slot.IsFlat()
            && CowSizes.LimitBytes(CowSizes.MaximumBytes(slot.CapacityBytes)) is var limit && sizeBytes > limit)
        {
            add(VolumeProblemKind.SizeMismatch,
                $"its LV of {SizeText.Format(sizeBytes)} is larger than {SizeText.Format(limit)}, the most it can need");
        }
    }
}
