namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Validates the SPM's reply to an extend, and loads its segments into the active volume (R12).</summary>
sealed class SegmentLoader(PoolDomain domain, ActiveVolumes active)
{
    readonly AnswerCheck answers = new(domain);

    /// <summary>Reads the metadata, and looks for devices that were added.</summary>
    /// <returns>True if this host sees more devices than before.</returns>
    public async Task<bool> ScanDevicesAsync()
    {
        var before = domain.Devices.Seen.Count;
        await domain.ReadMetadataAsync();
        return domain.Devices.Seen.Count > before;
    }

    /// <inheritdoc cref="AnswerCheck.ObjectionAsync"/>
    public ValueTask<Refusal?> ObjectionAsync(ExtendVolumeReply reply) => answers.ObjectionAsync(reply);

    /// <summary>Loads the segments of an extend reply (R12). Returns null if the volume is not active.</summary>
    public async Task<GrowOutcome?> GrowAsync(Guid volume, ExtendVolumeReply reply)
    {
        if (active.Find(volume) is not { } there)
        {
            return null;
        }
        if (reply.Segments.Any(segment => !domain.Devices.Seen.Contains(segment.PvUuid)))
        {
            // The device was added to the domain after this host last read the metadata.
            await domain.ReadMetadataAsync();
        }
        var segments = reply.Segments.Select(segment => domain.Devices.Segment(reply.Volume, segment));
        try
        {
            return await there.Export.GrowAsync(new SegmentTable(segments, reply.Epoch, reply.Seqno));
        }
        catch (IOException failed)
        {
            throw Refusal.Unavailable($"volume {volume} has grown, but its device on this host has not: {failed.Message} Try again.");
        }
    }
}
