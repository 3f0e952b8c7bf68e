using OvirtSpm.VolumeOps;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Checks that all disks of a guest fit into a domain, before the first one is restored.</summary>
static class RestoreSpace
{
    /// <summary>A qcow2 image starts with four clusters, and has an L2 entry of 8 bytes for each cluster of 64 KiB.</summary>
    const long HeaderBytes = 256 << 10, DataPerTableByte = 8192;

    /// <summary>The least space that a restored disk takes. Scattered data needs more tables, and headroom comes on top.</summary>
    public static long BytesOf(IImageFile content, bool isRaw, DomainReply domain)
    {
        var dataBytes = 0L;
        for (var at = 0L; at < content.SizeBytes;)
        {
            var (isData, end) = content.RunAt(at);
            dataBytes += isData ? end - at : 0;
            at = end;
        }
        if (domain.Kind != "block")
        {
            return dataBytes;
        }
        var thinBytes = HeaderBytes + dataBytes + (dataBytes / DataPerTableByte);
        return CowSizes.RoundUp(Math.Max(1, isRaw ? content.SizeBytes : thinBytes), domain.ExtentSizeBytes);
    }

    /// <summary>The space of a new guest's record.</summary>
    public static long RecordBytes(DomainReply domain) =>
        domain.Kind == "block" ? CowSizes.RoundUp(GuestLabel.SizeBytes, domain.ExtentSizeBytes) : 0;

    /// <exception cref="Refusal">The domain has less space above its reserve, or above the margin of its running guests.</exception>
    public static void Require(string guest, long bytes, RestoreTarget target)
    {
        var domain = target.Domain;
        var roomBytes = Math.Max(0, domain.Space.FreeBytes - domain.Space.ReserveBytes);
        if (bytes > roomBytes)
        {
            throw Refusal.NoSpace($"guest '{guest}' was not restored: it needs at least {SizeText.Format(bytes)}, but domain "
                + $"{domain.Domain} has {SizeText.Format(roomBytes)} free above its reserve. Delete volumes, or enlarge the domain.");
        }
        if (target.Volumes.SelectMany(ActiveHost.Of).Any(user => user.Use == ActiveHost.Write))
        {
            MaintenanceSpace.Require(MaintenanceSpace.Of(domain), bytes, $"guest '{guest}' was not restored in domain {domain.Domain}");
        }
    }
}
