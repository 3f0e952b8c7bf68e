using OvirtSpm.Node.Offline;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Backups;

/// <summary>A domain that a backup can be restored to, with its volumes at the start of the command.</summary>
/// <param name="Place">The domain's storage; null if the domain is reached through a node.</param>
sealed record RestoreTarget(DomainPlace? Place, string? Url, bool Wait, DomainReply Domain, IReadOnlyList<VolumeReply> Volumes)
{
    /// <summary>
    /// Longer than for other commands: if a domain does not reply in time, the restored disk cannot keep its original UUIDs.
    /// </summary>
    static readonly TimeSpan MinTimeout = TimeSpan.FromSeconds(15);

    public bool IsLocal => LocalDomain.Is(Domain.Kind);

    public static async Task<RestoreTarget> ReadAsync(WorkflowContext context, DomainPlace? place, string? url, bool wait)
    {
        await using var pool = place?.OpenReader() ?? context.Connect(url!);
        var domain = await pool.AskAsync(new GetDomainRequest());
        var volumes = await DeadUsers.RemoveAsync(pool, await pool.AskAsync(new ListVolumesRequest()));
        return new(place, url, wait, domain, [.. volumes.Where(volume => volume.State != "initializing")]);
    }

    /// <summary>The host's attached domains, except for the one that the user has chosen.</summary>
    public static async Task<Answer<DomainNode, RestoreTarget>[]> OthersAsync(WorkflowContext context, RestoreTarget? chosen)
    {
        bool IsChosen(DomainNode domain) => chosen is not null && (domain.Url == chosen.Url
            || domain.Local?.Options is { } options && (options.Uuid == chosen.Domain.Domain || options.Lun == chosen.Domain.Lun));
        var answers = await DomainQuery.AskAsync(
            context.Domains.All.Where(domain => !IsChosen(domain)), (domain, _) => ReadAsync(context, null, domain.Url, wait: false),
            DomainQuery.Timeout > MinTimeout ? DomainQuery.Timeout : MinTimeout, DomainQuery.ProbeOf(context.Connect));
        // The user may have given another address of an attached domain.
        return Array.FindAll(answers, one => chosen is null || one.Value?.Domain.Domain != chosen.Domain.Domain);
    }

    /// <summary>The chosen domain, and those of the host's other domains that reply.</summary>
    public static async Task<List<RestoreTarget>> AnsweringAsync(WorkflowContext context, RestoreTarget? chosen) =>
        [.. (await OthersAsync(context, chosen)).Select(other => other.Value).Append(chosen).OfType<RestoreTarget>()];

    public IFileTransfer OpenTransfer(ConnectNode connect) => Place?.OpenTransfer(Wait)
        ?? CommandPorts.OpenRemoteTransfer((url, timeout, spm) => connect(url, timeout, spm).WithPurpose("restore"), Url!);
}
