using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>Selects the current text among the metadata copies.</summary>
internal static class CopyChoice
{
    /// <summary>S2, R5: selects the highest (epoch, seqno), and marks stale or conflicting copies in <paramref name="reports"/>.</summary>
    /// <returns>Null if no copy is usable, or the choice is ambiguous.</returns>
    public static VolumeGroup? Choose(List<VolumeGroup?> groups, List<CopyReport> reports, List<string> problems)
    {
        var best = groups.MaxBy(group => group?.Version);
        if (best is null)
        {
            problems.Add(reports.Count == 0
                ? "no metadata area was found"
                : "no metadata copy is usable: " + string.Join("; ", reports.Select(report => report.Describe())));
            return null;
        }
        var ambiguous = false;
        var newest = reports[groups.IndexOf(best)].Text;
        for (var i = 0; i < groups.Count; i++)
        {
            if (groups[i] is not { } group)
            {
                if (reports[i].State is CopyState.BadHeader or CopyState.BadText)
                {
                    problems.Add(reports[i].Describe());
                }
                continue;
            }
            if (group.Uuid != best.Uuid)
            {
                problems.Add(
                    $"{reports[i].PvName} belongs to volume group '{group.Name}' ({group.Uuid}), not to '{best.Name}' ({best.Uuid}); " +
                    "specify the devices of a single group");
                ambiguous = true;
            }
            else if (group.Version < best.Version)
            {
                reports[i] = reports[i] with { State = new CopyState.Stale(group.Version) };
                problems.Add(reports[i].Describe());
            }
            else if (!reports[i].Text.Span.SequenceEqual(newest.Span))
            {
                // Two writers used the same version. One text was never acknowledged, but there is no way to tell which.
                reports[i] = reports[i] with { State = new CopyState.BadText($"its content differs from the other copy's, with the same {group.Version}") };
                problems.Add(reports[i].Describe() + "; compare both copies and rewrite the wrong one");
                ambiguous = true;
            }
        }
        return ambiguous ? null : best;
    }
}
