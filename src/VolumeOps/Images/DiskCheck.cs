namespace OvirtSpm.VolumeOps.Images;

/// <summary>Checks that this host could open a disk, for example before its guest is stopped on another host. Writes nothing.</summary>
static class DiskCheck
{
    /// <param name="all">The pool's volumes.</param>
    /// <param name="faultAsync">Returns why this host cannot open a volume, or null if it can.</param>
    public static async Task<CheckReport> RunAsync(VolumeInfo volume, IReadOnlyList<VolumeInfo> all, Func<VolumeInfo, Task<string?>> faultAsync)
    {
        var findings = new List<Finding>();
        try
        {
            GuestDisk.Usable(volume, readOnly: true, all);
            foreach (var layer in GuestDisk.Chain(volume, all))
            {
                var fault = await FaultAsync(layer, faultAsync);
                findings.Add(new Finding(fault is null, "volume",
                    $"{layer.Name}: " +
                    $"{fault ?? (layer.Uuid == volume.Uuid ? "this host can open it" : "this host can open it as a backing volume")}"));
            }
        }
        catch (Refusal refused)
        {
            findings.Add(new Finding(false, "volume", refused.Message));
        }
        return new CheckReport(findings.All(finding => finding.Ok), findings);
    }

    static async Task<string?> FaultAsync(VolumeInfo layer, Func<VolumeInfo, Task<string?>> faultAsync)
    {
        try
        {
            return await faultAsync(layer);
        }
        catch (Exception failed) when (failed is IOException or Refusal)
        {
            return failed.Message;
        }
    }
}
