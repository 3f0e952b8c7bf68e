using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.Health;

/// <summary>Folds a problem that many hosts have into one entry, which names all of their hosts, guests and disks.</summary>
static class SharedProblems
{
    /// <returns>The problems in their order, with each shared one in the place of its first host.</returns>
    public static List<ProblemReply> Fold(List<ProblemReply> problems)
    {
        var shared = problems.Where(IsOfHosts).GroupBy(KindOf).Where(same => IsShared([.. same])).ToDictionary(same => same.Key);
        List<ProblemReply> folded = [];
        foreach (var problem in problems)
        {
            if (!IsOfHosts(problem) || !shared.TryGetValue(KindOf(problem), out var same))
            {
                folded.Add(problem);
            }
            else if (ReferenceEquals(problem, same.First()))
            {
                folded.Add(Merge([.. same]));
            }
        }
        return folded;
    }

    static bool IsShared(List<ProblemReply> same) => same.Count >= KnownHost.Many && HostsOf(same).Count >= KnownHost.Many;

    static bool IsOfHosts(ProblemReply problem) => problem is { Hosts: not [], Guests: [] };

    /// <summary>A node's warnings of one code have different causes, so their first words must agree, too.</summary>
    static (string Code, string Severity, string Title, string? Opening) KindOf(ProblemReply problem) =>
        (problem.Code, problem.Severity, problem.Title.Replace($"'{problem.Hosts[0]}'", "", StringComparison.Ordinal), OpeningOf(problem));

    static string? OpeningOf(ProblemReply problem) => problem.Warning is { } text && problem.Code != ProblemCode.Unreachable
        ? string.Concat(text.TakeWhile(letter => letter != '\'' && !char.IsDigit(letter))) : null;

    static List<string> HostsOf(List<ProblemReply> same) => [.. same.SelectMany(problem => problem.Hosts).Distinct()];

    static ProblemReply Merge(List<ProblemReply> same)
    {
        var (first, hosts) = (same[0], HostsOf(same));
        var isNamed = first.Title.Contains($"'{first.Hosts[0]}'", StringComparison.Ordinal);
        return first with
        {
            Title = isNamed ? $"{first.Title}, and {hosts.Count - 1} more hosts have the same problem" : first.Title,
            // An example that is about many hosts names some of them already.
            Text = first.Hosts.Count >= KnownHost.Many ? $"{hosts.Count} hosts have the same problem. For example, {first.Text}"
                : $"{hosts.Count} hosts have the same problem: {Words.Names(hosts)}. For example, {first.Text}",
            Warning = null,
            Hosts = hosts,
            Disks = [.. same.SelectMany(problem => problem.Disks).Distinct()],
        };
    }
}
