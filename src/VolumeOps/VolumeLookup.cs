namespace OvirtSpm.VolumeOps;

static class VolumeLookup
{
    /// <exception cref="Refusal">The reference is unknown or ambiguous.</exception>
    public static VolumeInfo Find(string reference, IEnumerable<VolumeInfo> volumes) => VolumeReference.Resolve(reference, volumes) switch
    {
        VolumeResolution.Found found => found.Volume,
        VolumeResolution.Ambiguous several => throw Refusal.Invalid(several.Text + "."),
        VolumeResolution.Unknown unknown => throw Refusal.NotFound(unknown.Text + ".").Because(GetVolumeRequest.NoMatch),
        _ => throw new InvalidOperationException("a closed set of resolutions"),
    };

    /// <summary>Finds what a guest is to use. A branch's id is also the UUID of its first snapshot, which a reader means.</summary>
    /// <exception cref="Refusal">The reference is unknown or ambiguous.</exception>
    public static VolumeInfo FindDisk(string reference, IReadOnlyList<VolumeInfo> volumes, bool readOnly = false)
    {
        var isUuid = Guid.TryParseExact(reference.Trim(), "D", out var address);
        if (!isUuid || readOnly && volumes.Any(volume => volume.Uuid == address))
        {
            return Find(reference, volumes);
        }
        return DiskMap.Of(volumes).FindAddress(address) ?? Find(reference, volumes);
    }
}
