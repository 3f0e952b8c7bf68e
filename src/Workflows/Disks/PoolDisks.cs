using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Disks;

/// <summary>A disk with its domain, and all volumes of that domain.</summary>
sealed record PlacedDisk(DomainNode Domain, DiskSummary Summary, IReadOnlyList<VolumeReply> Neighbors)
{
    public VolumeReply Top => Summary.Top;

    public string Name => Summary.Name;

    public string Id => Top.DiskId;

    public Task<SnapshotsReply> SnapshotsAsync(WorkflowContext context, bool? withInternal = null) =>
        context.ReadAsync(Domain.Url, new ListSnapshotsRequest(Top.Volume, withInternal));

    /// <summary>Runs an operation on this disk to its end.</summary>
    public async Task<TaskReply> RunAsync(WorkflowContext context, DiskRequest request)
    {
        await using var node = context.Connect(Domain.Url);
        return await new DiskRunner(context, node).RunAsync(request with { Disk = Top.Volume });
    }
}

/// <summary>The disks of all domains of a host. Reading them costs one request for each domain.</summary>
sealed class PoolDisks
{
    readonly Answer<DomainNode, IReadOnlyList<VolumeReply>>[] domains;

    PoolDisks(Answer<DomainNode, IReadOnlyList<VolumeReply>>[] domains)
    {
        this.domains = domains;
        All = [.. domains.SelectMany(one => DiskSummary.Of(one.Value ?? []), (one, disk) => new PlacedDisk(one.Domain, disk, one.Value!))];
    }

    public IReadOnlyList<PlacedDisk> All { get; }

    /// <summary>Whether every domain has answered.</summary>
    public bool IsComplete => Array.TrueForAll(domains, domain => domain.Failure is null);

    /// <param name="timeout">For the other domains than that of the node which runs the operation.</param>
    public static async Task<PoolDisks> ReadAsync(WorkflowContext context, TimeSpan? timeout = null)
    {
        return new(await Task.WhenAll(context.Domains.All.Select(AskAsync)));

        async Task<Answer<DomainNode, IReadOnlyList<VolumeReply>>> AskAsync(DomainNode domain)
        {
            var limit = domain.Url == context.Own?.Url ? DomainQuery.OwnTimeout : timeout ?? DomainQuery.ScanTimeout;
            var answers = await DomainQuery.AskAsync([domain], ListAsync, limit, DomainQuery.ProbeOf(context.Connect));
            return answers[0];
        }

        Task<IReadOnlyList<VolumeReply>> ListAsync(DomainNode domain, CancellationToken stop) =>
            context.ReadAsync(domain.Url, ListVolumesRequest.WithoutSizes, stop);
    }

    /// <returns>The disks and templates with this id. Only a template may be in several domains.</returns>
    public List<PlacedDisk> WithId(string id) =>
        [.. All.Where(disk => disk.Id == id && disk.Top.Part is VolumePart.Top or VolumePart.Template)];

    /// <returns>Null if the disk has been deleted.</returns>
    /// <exception cref="Refusal">A domain that may have it does not answer, or two have it.</exception>
    public PlacedDisk? Find(string id)
    {
        var found = WithId(id);
        if (found is [var first, var second, ..])
        {
            throw Refusal.Conflict($"disk '{first.Name}' exists in the domains '{first.Domain.Name}' and '{second.Domain.Name}'. "
                + "Complete its move, or delete the outdated one with --domain.");
        }
        if (found is [] && Array.Find(domains, domain => domain.Failure is not null) is { Failure: { } why } silent)
        {
            throw new Refusal(why.Code, $"disk {id} cannot be looked up in domain '{silent.Domain.Name}': {why.Message}");
        }
        return found.FirstOrDefault();
    }

    public PlacedDisk Get(string id) => Find(id) ?? throw Refusal.NotFound(
        $"the guest's disk {id} is in none of this host's domains. Attach its domain, or remove the drive with 'spm guest detach'.");
}
