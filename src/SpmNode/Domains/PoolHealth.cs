using OvirtSpm.Health;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>Gets a domain's health from its node, for the commands that show it.</summary>
static class PoolHealth
{
    /// <summary>For a command that has the node's status, and shows at least its warnings.</summary>
    public static async Task<HealthReply> ReadAsync(NodeClient node, StatusReply status)
    {
        try
        {
            return await node.HealthAsync();
        }
        catch (Refusal failed)
        {
            return OfOneNode(status, failed.Message);
        }
    }

    /// <summary>For <c>spm status</c>, which must not wait for another host that hangs.</summary>
    /// <param name="on">The host to which the node forwards the request; null to keep the client's target.</param>
    public static async Task<HealthReply> ReadBrieflyAsync(NodeClient node, StatusReply status, string? on = null)
    {
        // The margin leaves time for the request and the reply.
        var limit = DomainQuery.StatusHealthTimeout;
        var answers = await DomainQuery.AskAsync(
            [node], async (asked, _) => await (await asked.OnAsync(on)).HealthAsync(limit * 0.8), limit * 1.2);
        return answers[0].Value ?? OfOneNode(status, WhyUnread(answers[0].Failure!));
    }

    static string WhyUnread(Refusal failure) =>
        failure.Code == RefusalCode.Unavailable ? ProblemList.Late : failure.Message;

    /// <param name="domain">The domain's settings, if the command has used its node's socket.</param>
    public static ProblemReply Unchecked(Exception failure, HostDomain? domain)
    {
        if (failure is Refusal { Code: RefusalCode.Denied } or UnauthorizedAccessException)
        {
            const string Grant = "spm access add monitoring --role viewer";
            return ProblemList.Unchecked($"{failure.Message} As root, create a token with '{Grant}', and pass it in SPM_TOKEN.", Grant);
        }
        return ProblemList.Unchecked(domain?.Problem ?? failure.Message, $"systemctl status {Shell.Word(domain?.Unit ?? "spm-node")}");
    }

    /// <summary>Whether <c>status</c> warns of a problem. It also does for a note about the node that it shows.</summary>
    public static bool IsWarning(ProblemReply problem, StatusReply node)
    {
        if (problem is { Code: ProblemCode.Unchecked, Hosts: [] })
        {
            // Only the verdict is missing. The node's own warnings are known.
            return false;
        }
        return problem.Severity != Severity.Note || (problem.Hosts.Contains(node.Name) && problem.Code != ProblemCode.Maintenance);
    }

    /// <summary>Scripts find a node's own warnings by their first words, so the node's status and doctor put no host before them.</summary>
    public static string TextOf(ProblemReply problem, StatusReply node) =>
        problem.Hosts.Contains(node.Name) ? problem.Warning ?? problem.Text : problem.Text;

    public static HealthReply OfOneNode(StatusReply status, string why)
    {
        var alone = new PoolState(new HostReport(status, [], [], []), [], new Dictionary<int, HostAnswer>(), DateTimeOffset.UtcNow);
        return HealthReply.Of([.. NodeProblems.Of(alone), ProblemList.Unchecked(why, "spm health")]);
    }
}
