using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Health;

/// <summary>R41: the hosts that run another version than the others, hold the pool version back, or should not run at all.</summary>
static class VersionProblems
{
    public static IEnumerable<ProblemReply> Of(PoolState pool)
    {
        if (pool.Own.Status.PoolVersion is not { } version)
        {
            yield break;
        }
        var members = pool.Members.Where(host => host is { Build: not null, Url: [_, ..] }).ToList();
        var running = members.FindAll(host => host.State == "live");
        var tooOld = running.FindAll(host => Builds.PoolVersionOf(host.Build) < version);
        if (tooOld is not [])
        {
            yield return Problem(tooOld, Severity.Critical, "a host runs a release that is too old for this pool",
                $"{Describe(tooOld)}, which is too old for this pool, and can damage it. Stop or upgrade that node now");
        }
        else if (running.GroupBy(host => host.Build, host => host.Name).ToList() is { Count: > 1 } builds)
        {
            var list = string.Join("; ", builds.Select(same => $"{same.Key} on {Words.Names([.. same])}"));
            yield return Problem(running, Severity.Note, "the hosts run different versions",
                $"the hosts run different versions: {list}. Update them one at a time");
        }
        var stopped = members.FindAll(host =>
            host.State is not ("live" or "unknown") && Builds.PoolVersionOf(host.Build) < Superblock.NewestVersion);
        if (version < Superblock.NewestVersion && stopped is [var first, ..])
        {
            yield return Problem(stopped, Severity.Note, "a stopped host holds the pool version back",
                $"the pool version stays at {version}, because {Describe(stopped, "last ran")}. Upgrade and start such a host. "
                + $"If it is gone for good, run 'spm host forget {Shell.Word(first.Name)}'");
        }
    }

    static string Describe(List<HostReply> hosts, string verb = "runs") =>
        string.Join(", and ", hosts.GroupBy(host => Builds.NameOf(host.Build), host => host.Name)
            .Select(same => $"the node of {Words.Names([.. same])} {verb} {same.Key}"));

    static ProblemReply Problem(List<HostReply> hosts, string severity, string title, string text) =>
        new(ProblemCode.Versions, severity, title, text, "spm host list") { Hosts = hosts.ConvertAll(host => host.Name) };
}
