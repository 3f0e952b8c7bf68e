namespace OvirtSpm.Tools.Demo.Verification;

/// <summary>Verifies with stock lvm2 that the volume group is consistent and matches what the pool reports.</summary>
static class LvmCheck
{
    public static VerifiedFact Group(ToolOutcome vgck, string group)
    {
        var complaints = Lvm.Complaints(vgck);
        return vgck.IsMissing ? Missing("vgck")
            : vgck.ExitCode == 0 && complaints.Length == 0 && vgck.Output.Trim().Length == 0
                ? new("vgck", $"volume group {group} is consistent", true)
                : new("vgck", $"volume group {group}: exit code {vgck.ExitCode}: {vgck.Excerpt}", false);
    }

    /// <param name="volumes">The volumes that the pool reports.</param>
    /// <param name="epoch">The epoch of the last SPM.</param>
    public static VerifiedFact Volumes(LvmReport report, IReadOnlyList<VolumeReply> volumes, ulong epoch)
    {
        var wrong = volumes.SelectMany(volume => Contradictions(report, volume)).ToList();
        if (!report.GroupTags.Contains($"SPM_EPOCH={epoch}"))
        {
            wrong.Add($"the volume group's tags do not contain epoch {epoch}: {string.Join(' ', report.GroupTags)}");
        }
        if (report.Complaints.Length > 0)
        {
            wrong.Add($"it reported: {report.Complaints}");
        }
        return wrong.Count > 0
            ? new("lvs", string.Join("; ", wrong), false)
            : new("lvs", $"sizes and tags of {volumes.Count} volumes and epoch {epoch} match what the pool reports", true);
    }

    public static VerifiedFact Missing(string tool) => VerifiedFact.Missing(tool, "lvm2");

    static IEnumerable<string> Contradictions(LvmReport report, VolumeReply volume)
    {
        if (!report.Volumes.TryGetValue(volume.Volume, out var found))
        {
            yield return $"volume {volume.Volume} is missing";
            yield break;
        }
        if (found.SizeBytes != volume.AllocatedBytes)
        {
            yield return $"volume {volume.Volume} has {found.SizeBytes} bytes, the pool reports {volume.AllocatedBytes}";
        }
        string[] expected = [$"IU_{volume.Image}", $"MD_{volume.Slot}", $"PU_{Guid.Empty}"];
        if (!expected.ToHashSet().SetEquals(found.Tags))
        {
            yield return $"volume {volume.Volume} has the tags {string.Join(' ', found.Tags)} instead of {string.Join(' ', expected)}";
        }
    }
}
