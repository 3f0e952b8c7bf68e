using OvirtSpm.LvmMetadata.Mapping;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>R12: an SPM's answer gives a volume no bytes that were another one's when this host read the metadata last.</summary>
/// <remarks>
/// A second wall: an answer costs no read of the LUN, so what was given away since is not known here. Where the bytes seem to be somebody's,
/// which is so when a volume was deleted since, the LUN is read.
/// </remarks>
sealed class AnswerCheck(PoolDomain domain)
{
    (VolumeGroup Group, ExtentOwners Owners)? known;

    /// <returns>Why the answer is not loaded; null when nothing speaks against it.</returns>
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
