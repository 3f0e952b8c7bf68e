using OvirtSpm.Formats.Domain;

namespace OvirtSpm.VolumeOps;

/// <summary>The rules that decide which disks a shared domain accepts: its state and its size limit.</summary>
static class DomainRules
{
    const long Tib = 1L << 40;

    /// <exception cref="Refusal">A value is not valid, or has no meaning on this storage.</exception>
    public static void Check(SpaceRequest request, bool isOnLun)
    {
        if (request.State is not (null or "active" or "closed"))
        {
            throw Refusal.Invalid($"'{request.State}' is not a state of a domain; use active or closed.");
        }
        if (request.MaxDiskBytes is { } bytes && (bytes % Tib != 0 || bytes / Tib is < SpaceTags.LeastDiskTib or > SpaceTags.MostDiskTib))
        {
            throw Refusal.Invalid($"a maximum disk size of {SizeText.Format(bytes)} is not valid; "
                + $"use whole tebibytes from {SpaceTags.LeastDiskTib}T to {SpaceTags.MostDiskTib}T.");
        }
        if (request.Discard == true && !isOnLun)
        {
            throw Refusal.Unsupported("--discard applies only to a domain on LUNs. Here the file system or thin pool reclaims freed "
                + "space; configure discard there, or run fstrim.");
        }
    }

    public static void RefuseOnLocalStorage(SpaceRequest request)
    {
        if (request.Subclusters == true)
        {
            throw Refusal.Unsupported("--subclusters applies only to a domain on LUNs or in a directory; local volumes are raw. Omit it.");
        }
        if (request is { State: "closed" } or { Discard: true } or { MaxDiskBytes: > DomainLimits.DefaultDiskLimitBytes })
        {
            throw Refusal.Unsupported("--state and --max-disk-size apply only to a domain on LUNs or in a directory. Omit them.");
        }
    }

    /// <summary>Checks a request that changes the rules or enlarges a disk.</summary>
    public static void Before(IPoolRequest request, ImageWork work)
    {
        switch (request)
        {
            case SpaceRequest asked:
                Check(asked, isOnLun: true);
                if (asked.MaxDiskBytes is { } limit && work.Volumes.FirstOrDefault(one => one.Slot?.CapacityBytes > limit) is { } larger)
                {
                    throw Refusal.Conflict($"the rules were not changed: volume {larger.Name} has a virtual size of "
                        + $"{SizeText.Format(larger.Slot!.CapacityBytes)}. Choose a higher limit, or move that disk to another domain.");
                }
                break;
            case VolumeChange.Resize asked:
                RefuseSize(work.Rules, asked.VirtualSizeBytes);
                break;
            case RefreshVolumeRequest { PlannedBytes: { } bytes }:
                RefuseSize(work.Rules, bytes);
                break;
            case LiveStep.Enlarge asked:
                RefuseSize(work.Rules, asked.SizeBytes);
                break;
            case ExtendVolumeRequest { SizeBytes: > DomainLimits.DefaultDiskLimitBytes } asked
                when work.Find(asked.Volume).Slot?.Format == VolumeFormat.Raw:
                RefuseSize(work.Rules, asked.SizeBytes);
                break;
        }
    }

    /// <summary>
    /// Rejects an oversized volume, and a new disk in a closed domain. A closed domain still accepts the volumes that snapshots, backups
    /// and restores of its own disks need.
    /// </summary>
    public static void Admit(SpaceTags rules, VolumeSpec wanted, ImageOrigin origin)
    {
        GuestVolumeRules.Admit(origin);
        RefuseSize(rules, wanted.CapacityBytes);
        var isNewDisk = LiveMark.Of(wanted.Slot(Guid.Empty, DateTimeOffset.UnixEpoch)) is { } mark
            ? mark.Kind == LiveKind.Arrival
            : !wanted.IsReplacement && origin is not ImageOrigin.On { Parent.Slot.Role: not VolumeRole.Shared };
        if (rules.IsClosed && isNewDisk)
        {
            throw new Refusal(RefusalCode.Conflict, $"volume {wanted.Name} was not created: the domain is closed and accepts no new disks. "
                + "Use another domain, or reopen this one with 'spm domain set --state active'.") { Reason = "DOMAIN_CLOSED" };
        }
    }

    static void RefuseSize(SpaceTags rules, long bytes)
    {
        if (bytes > rules.MaxDiskBytes)
        {
            throw Refusal.Invalid($"a virtual size of {SizeText.Format(bytes)} is out of range; the maximum in this domain is "
                + $"{SizeText.Format(rules.MaxDiskBytes)}. 'spm domain set --max-disk-size' allows up to {SpaceTags.MostDiskTib} TiB.");
        }
    }
}
