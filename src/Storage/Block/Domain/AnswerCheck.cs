using OvirtSpm.LvmMetadata.Mapping;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>
/// R12: verifies that an extend reply contains no extents that belong to another volume in the metadata that this host last read.
/// </summary>
/// <remarks>
/// This is a second line of defense. It normally costs no I/O, and so misses newer allocations. An apparent conflict, which a deletion can
/// also cause, is checked against freshly read metadata.
/// </remarks>
sealed class AnswerCheck(PoolDomain domain)
{
    (VolumeGroup Group, ExtentOwners Owners)? known;

    /// <returns>Why the reply must not be loaded; null if it is acceptable.</returns>
    public async ValueTask<Refusal?> ObjectionAsync(ExtendVolumeReply reply)
    {
        if (Objection(domain.Latest, reply) is null)
        {
            return null;
        }
        var read = await domain.ReadMetadataAsync();
        return read.Group is not { } now ? Refusal.Unavailable(
            $"the SPM's reply for volume {reply.Volume} cannot be verified against the metadata: {read.Problem} It is safe to retry.")
            : Objection(now, reply) is { } why ? Refusal.Damaged(
                $"the SPM's reply for volume {reply.Volume} was rejected: according to the metadata on the LUN, {why}.")
            : null;
    }

    string? Objection(VolumeGroup group, ExtendVolumeReply reply)
    {
        var owners = known is { } last && ReferenceEquals(last.Group, group) ? last.Owners : new ExtentOwners(group);
        known = (group, owners);
        return reply.Segments.Select(segment => LvmUuid.TryParse(segment.PvUuid.AsSpan(), out var pv)
            ? owners.Objection(reply.Volume, pv, segment.PvOffsetBytes, segment.LengthBytes)
                : $"'{segment.PvUuid}' is not a device").FirstOrDefault(why => why is not null);
    }
}
