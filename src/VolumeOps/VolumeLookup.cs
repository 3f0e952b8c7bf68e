namespace OvirtSpm.VolumeOps;

static class VolumeLookup
{
    /// <exception cref="Refusal">The reference is unknown or ambiguous.</exception>
    public static VolumeInfo Find(string reference, IEnumerable<VolumeInfo> volumes) => VolumeReference.Resolve(reference, volumes) switch
    {
        VolumeResolution.Found found => found.Volume,
        VolumeResolution.Ambiguous several => throw Refusal.Invalid(several.Text + "."),
        VolumeResolution.Unknown unknown => throw Refusal.NotFound(unknown.Text + "."),
        _ => throw new InvalidOperationException("a closed set of resolutions"),
    };
}
