using OvirtSpm.Api.Health;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>Gets a domain's health from its node, for the commands that show it.</summary>
static class PoolHealth
{
    /// <exception cref="Refusal">The node does not answer.</exception>
    public static async Task<HealthReply> ReadAsync(NodeClient node)
    {
        try
        {
            return await node.HealthAsync();
        }
        catch (Refusal older) when (older.IsUnknownRoute)
        {
            return OfOneNode(await node.StatusAsync(), "its node runs an earlier release");
        }
    }

    /// <summary>For a command that has the node's status, and shows at least its warnings.</summary>
    public static async Task<HealthReply> ReadAsync(NodeClient node, StatusReply status)
    {
        try
        {
            return await ReadAsync(node);
        }
        catch (Refusal failed)
        {
            return OfOneNode(status, failed.Message);
        }
    }

    public static ProblemReply Unchecked(string why) => new(
        ProblemCode.Unchecked, Severity.Unknown, "the pool could not be checked", $"the pool could not be checked: {why}",
        "systemctl status spm-node");

    /// <summary>Whether <c>status</c> and <c>doctor</c> warn of a problem. They also do for a note about the node that they show.</summary>
    public static bool IsWarning(ProblemReply problem, StatusReply node) =>
        problem.Severity != Severity.Note || (problem.Hosts.Contains(node.Name) && problem.Code != ProblemCode.Maintenance);

    /// <summary>Scripts find a node's own warnings by their first words, so the node's status and doctor put no host before them.</summary>
    public static string TextOf(ProblemReply problem, StatusReply node) =>
        problem.Hosts.Contains(node.Name) ? problem.Warning ?? problem.Text : problem.Text;

    public static HealthReply OfOneNode(StatusReply status, string why)
    {
        var alone = new PoolState(new HostReport(status, [], [], []), [], new Dictionary<int, HostAnswer>(), DateTimeOffset.UtcNow);
        return HealthReply.Of([.. NodeProblems.Of(alone), Unchecked(why)]);
    }
}
