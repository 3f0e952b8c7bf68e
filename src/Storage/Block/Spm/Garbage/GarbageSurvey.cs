using OvirtSpm.Coordination.UserLeases;
using OvirtSpm.Formats;
using OvirtSpm.Formats.Xleases;

namespace OvirtSpm.Storage.Block.Spm.Garbage;

/// <summary>Finds garbage, without I/O. Anything that is not proven to be unused is only reported.</summary>
static class GarbageSurvey
{
    public static IReadOnlyList<Garbage> Of(GarbageFacts facts) =>
        [.. Maps(facts), .. facts.Volumes.SelectMany(volume => Volume(facts, volume)), .. Slots(facts), .. Index(facts)];

    static IEnumerable<Garbage> Volume(GarbageFacts facts, VolumeInfo volume)
    {
        if (volume.Uuid == Guid.Empty)
        {
            yield return new Garbage.Reported("volume", volume.Name,
                "its name is not a uuid: neither this program nor oVirt created it, so it is left alone");
            yield break;
        }
        if (volume.Tags.Initializing || volume.Tags.Removal != RemovalMark.None)
        {
            yield return Unfinished(facts, volume);
            yield break;
        }
        foreach (var problem in volume.Problems)
        {
            yield return new Garbage.Reported("volume", volume.Name, problem.Text);
        }
    }

    static Garbage Unfinished(GarbageFacts facts, VolumeInfo volume)
    {
        var (kind, what) = volume.Tags.Initializing ? ("creation",
            "its creation did not complete") : ("removal", "it is marked for deletion");
        Garbage Left(string why) => new Garbage.Reported(kind, volume.Name, $"{what}; {why}");
        var hasInconsistentTags = volume.Has(VolumeProblemKind.WrongTag) || volume.Has(VolumeProblemKind.SharedSlot)
            || (volume.Tags.Initializing && volume.Tags.Image is not null);
        if (hasInconsistentTags)
        {
            // An interrupted operation cannot have left these tags.
            return Left("its tags contradict that, each other, or those of another LV: check them (lvs -o +tags)");
        }
        if (facts.Open.Contains(volume.Uuid))
        {
            return Left("its operation is still open in the journal, and the SPM will complete it or roll it back");
        }
        if (facts.Volumes.FirstOrDefault(other => other.Parent == volume.Uuid) is { } child)
        {
            return Left($"it is the parent of {child.Name}, which has to be deleted first");
        }
        if (!volume.Tags.Initializing && volume.Tags.Slot is null)
        {
            // R10: activation maps are indexed by slot, so the volume's users cannot be determined.
            return Left("it has no MD_ tag, so it is unknown whether a host uses it");
        }
        // R11: even a dead host's map entry keeps the volume.
        return volume.Tags.Slot is { } slot && facts.Maps.UsersOf(slot) is { Count: > 0 } users
            ? Left($"{DescribeUsers(users)}: see 'spm host list'")
            : new Garbage.Leftover(volume, $"{what}, no operation on it is open, and no host uses it");
    }

    static IEnumerable<Garbage> Slots(GarbageFacts facts)
    {
        var clear = new List<int>();
        foreach (var slot in facts.FreeSlots)
        {
            var users = facts.Maps.UsersOf(slot.Slot);
            var hasRest = slot.HasText || slot.Lease is LeaseFact.Free or LeaseFact.Damaged;
            if (slot.Lease == LeaseFact.Held)
            {
                yield return new Garbage.Reported("slots", $"slot {slot.Slot}",
                    "no volume uses it, but its lease has an owner; the next volume in this slot gets a new lease");
            }
            else if (hasRest && users.Count == 0)
            {
                clear.Add(slot.Slot);
            }
            else if (users.Any(user => user.Use != SlotUse.Unreadable && !OfflineHostIds.IsOffline(user.Host, null)))
            {
                // R11: a host may still be writing to a volume that is missing from the metadata.
                yield return new Garbage.Reported("slots", $"slot {slot.Slot}", $"no volume uses it, but {DescribeUsers(users)}");
            }
        }
        if (clear.Count > 0)
        {
            yield return new Garbage.Slots([.. clear],
                "they describe deleted volumes; this is harmless, as the next volume in a slot overwrites it");
        }
    }

    static IEnumerable<Garbage> Index(GarbageFacts facts)
    {
        if (facts.IndexError is not (XleasesError.None or XleasesError.Empty))
        {
            yield return new Garbage.Reported("lease", "the index of 'xleases'", LeaseIndexStore.Explain(facts.IndexError));
        }
        if (facts.IndexError != XleasesError.None)
        {
            yield break;
        }
        foreach (var at in facts.Index)
        {
            if (at.Record is { IsFree: false } named && at.Lease == LeaseFact.None && named != XleasesRecord.Placeholder(at.Number))
            {
                yield return new Garbage.IndexRecord(at.Number, named.Name, $"it refers to lease '{named.Name}', which does not exist");
            }
            else if (at.Record is { IsFree: true } && at.Lease is LeaseFact.Free or LeaseFact.Held)
            {
                yield return new Garbage.Reported("lease", $"record {at.Number} of 'xleases'",
                    $"the lease '{at.LeaseName}' is missing from the index; add it with 'spm lease rebuild-index'");
            }
        }
    }

    static IEnumerable<Garbage> Maps(GarbageFacts facts)
    {
        for (var host = 1; host <= SpmLayout.Hosts; host++)
        {
            var map = facts.Maps.Of(host);
            if (!map.IsReadable)
            {
                // R11: an unreadable map counts as listing every volume.
                yield return new Garbage.Reported(
                    "activation", $"host id {host}",
                    $"its activation map is damaged ({Explanation.Of(map.Parts.First(part => part.Sector is null).Error)}), so every " +
                    $"volume counts as in use there; if that host is powered off, run 'spm host confirm-dead {Shell.Word(host)}'");
            }
            else if (!map.IsIdle && OfflineHostIds.IsOffline(host, null))
            {
                yield return new Garbage.OfflineEntries(host,
                    $"an offline command is using {SlotRanges.Format(map.Active().Select(entry => entry.Slot))}, or was killed while "
                        +
                    "using it");
            }
        }
    }

    static string DescribeUsers(IReadOnlyList<SlotUser> users) => string.Join(", ", users.Select(user => user.Use switch
    {
        SlotUse.Unreadable => $"the activation map of host id {user.Host} is damaged",
        SlotUse.Working => $"host id {user.Host} is operating on it",
        _ => $"it is active on host id {user.Host}",
    }));
}
