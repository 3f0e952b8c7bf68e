using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.HostId;

/// <summary>Checks that our host id's sector still contains what we last wrote.</summary>
internal static class RenewalCheck
{
    /// <param name="lastWriteSucceeded">
    /// If false, the last write failed or timed out, and the sector may contain the old or the new record.
    /// </param>
    /// <returns>
    /// Null while the host id is ours. Otherwise it is lost at once, without a retry, because the sector has another writer.
    /// </returns>
    public static LeaseLost? Check(RecordError error, LeaderRecord? now, LeaderRecord written, bool lastWriteSucceeded)
    {
        if (error == RecordError.WrongOwner || (now is not null && error == RecordError.None && !SameGeneration(now, written)))
        {
            return new LeaseLost(LeaseLostReason.TakenByOther,
                $"host id {written.OwnerId} generation {written.OwnerGeneration} of '{written.Resource}' was taken by '{now!.Resource}' "
                + $"(id {now.OwnerId}, generation {now.OwnerGeneration}); give every host its own id");
        }

        if (error != RecordError.None || now is null)
        {
            return new LeaseLost(LeaseLostReason.SectorDamaged, $"the sector of host id {written.OwnerId} is damaged: {error.Explain()}");
        }

        return lastWriteSucceeded && now != written
            ? new LeaseLost(LeaseLostReason.SectorDamaged,
                $"the sector of host id {written.OwnerId} holds timestamp {now.Timestamp}, but this process wrote {written.Timestamp}: " +
                "another process is also writing it; stop the second process that uses this host id")
            : null;
    }

    private static bool SameGeneration(LeaderRecord now, LeaderRecord written) =>
        now.OwnerId == written.OwnerId && now.OwnerGeneration == written.OwnerGeneration && now.Resource.Matches(written.Resource);
}
