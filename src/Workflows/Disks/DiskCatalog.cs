using OvirtSpm.VolumeOps;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Disks;

/// <summary>Finds and describes the disks of a domain.</summary>
sealed class DiskCatalog(WorkflowContext context, IStoragePool pool)
{
    /// <returns>The top volume of a disk or template.</returns>
    public static async Task<VolumeReply> FindAsync(IStoragePool pool, string disk)
    {
        VolumeReply top;
        try
        {
            top = await pool.AskAsync(new GetVolumeRequest(disk));
        }
        catch (Refusal unknown) when (unknown.Reason == GetVolumeRequest.NoMatch)
        {
            throw Refusal.NotFound($"no disk has the name or UUID '{disk}'. 'spm disk list' shows all disks.");
        }
        if (top.Role == "internal")
        {
            throw Refusal.Conflict($"'{top.Alias ?? disk}' is a snapshot, not a disk. 'spm snapshot' has the commands for it.");
        }
        if (DiskSummary.Of([top]) is [])
        {
            throw Refusal.Conflict($"volume '{top.Alias ?? disk}' is not a disk. See 'spm disk list'.");
        }
        return top;
    }

    /// <param name="volume">The volume that is to get the name.</param>
    /// <returns>The name without surrounding blanks.</returns>
    public async Task<string> CheckNameAsync(string? name, string volume)
    {
        if (string.IsNullOrEmpty(name = name?.Trim()) || name.Contains('@'))
        {
            throw Refusal.Invalid("a disk needs a name without '@', which separates a disk from its snapshot.");
        }
        RefuseTakenName(name, volume, await pool.AskAsync(ListVolumesRequest.WithoutSizes));
        return name;
    }

    /// <summary>For the commands that have always accepted such a name.</summary>
    public static void WarnOfSnapshotName(WorkflowContext context, string? name)
    {
        if (name?.Contains('@', StringComparison.Ordinal) == true)
        {
            context.Warn($"'{name}' can be taken for a snapshot because of its '@'. 'spm volume rename' changes the name");
        }
    }

    /// <summary>Lists the volumes of the host's other domains. A domain that does not answer is skipped with a warning.</summary>
    /// <param name="url">The address of the disk's own domain; null without a node.</param>
    public static async Task<IEnumerable<(string Domain, IReadOnlyList<VolumeReply> Volumes)>> OtherDomainsAsync(
        WorkflowContext context, string? url)
    {
        if (url is null || context.Domains.NameAt(url) is null)
        {
            return [];
        }
        var others = context.Domains.All.Where(one => one.Url != url);
        var answers = await DomainQuery.AskAsync(context.Connect, others, node => node.AskAsync(ListVolumesRequest.WithoutSizes));
        foreach (var answer in answers.Where(answer => answer.Failure is { Code: not RefusalCode.Denied }))
        {
            context.WarnOnce($"the disks of domain '{answer.Domain.Name}' were not checked: {answer.Failure!.Message}");
        }
        return answers.Select(answer => (answer.Domain.Name, answer.Value ?? []));
    }

    /// <param name="volume">The volume that is to get the name.</param>
    public static void RefuseTakenName(
        string name, string? volume, IEnumerable<VolumeReply> volumes, string where = "", string advice = UniqueNames.Advice)
    {
        if (volumes.FirstOrDefault(other => other is { State: not ("initializing" or "arriving") } && other.Alias == name
            && !other.Volume.Equals(volume, StringComparison.OrdinalIgnoreCase)) is { } owner)
        {
            var kind = owner.Role == "template" ? "template" : "disk";
            throw Refusal.Conflict($"a {kind} named '{name}' already exists{where}. {advice}").Because(UniqueNames.InUse);
        }
    }

    /// <summary>Finding the disk also brings the sizes of its own layers up to date.</summary>
    public static async Task<DiskSummary> SummaryAsync(IStoragePool pool, string disk) =>
        await SummaryAsync(pool, await FindAsync(pool, disk), disk);

    /// <summary>The same in a node. On a LUN, the list of volumes alone answers for the UUID of a disk's top.</summary>
    /// <remarks>R54: in a directory, only a request for the volume reveals what other programs have changed.</remarks>
    public static async Task<DiskSummary> OwnSummaryAsync(Api.Http.INodeService node, string disk)
    {
        if (node.Status().Kind == "block" && Guid.TryParseExact(disk, "D", out _)
            && await FindListedAsync(node, disk) is { Top.Role: not "internal" } listed)
        {
            return listed;
        }
        return await SummaryAsync(node, disk);
    }

    public async Task<IReadOnlyList<DiskInfoReply>> ListAsync() =>
        await DescribeAsync(DiskSummary.Of(await pool.AskAsync(new ListVolumesRequest())));

    public async Task<DiskInfoReply> GetAsync(string disk)
    {
        var top = await FindAsync(pool, disk);
        var describing = DescribeAsync(top, disk);
        if (pool is not NodeClient node)
        {
            return await describing;
        }
        var asking = DependentGuests.InPoolAsync(context.Connect, node, top.Volume);
        await Task.WhenAll(describing, asking);
        var (defined, silent) = await asking;
        return await describing with { DefinedIn = defined, UncheckedHosts = silent };
    }

    static async Task<DiskSummary> SummaryAsync(IStoragePool pool, VolumeReply top, string disk) =>
        await FindListedAsync(pool, top.Volume) ?? throw Refusal.Conflict($"disk '{disk}' has just been changed. Try again.");

    static async Task<DiskSummary?> FindListedAsync(IStoragePool pool, string top) =>
        DiskSummary.Of(await pool.AskAsync(ListVolumesRequest.WithoutSizes)).FirstOrDefault(one => one.Top.Volume == top);

    async Task<DiskInfoReply> DescribeAsync(VolumeReply top, string disk) =>
        (await DescribeAsync([await SummaryAsync(pool, top, disk)]))[0];

    async Task<List<DiskInfoReply>> DescribeAsync(IReadOnlyList<DiskSummary> disks)
    {
        var guests = (await RunningGuestsAsync(disks)).SelectMany(guest => guest.Disks, (guest, disk) => (disk.Volume, guest.Name))
            .ToLookup(use => use.Volume, use => use.Name);
        return [.. disks.Select(disk => Describe(disk, [.. guests[disk.Top.Volume].Distinct()]))];
    }

    async Task<List<GuestReply>> RunningGuestsAsync(IReadOnlyList<DiskSummary> disks)
    {
        if (pool is not NodeClient node)
        {
            return [];
        }
        var hosts = disks.SelectMany(disk => ActiveHost.Of(disk.Top)).Select(user => user.Host);
        return await PoolHosts.CollectAsync(context.Connect, node.Address, hosts, there => there.GuestsAsync(),
            (host, failed) => context.Warn($"the guests of '{host}' are not shown: {failed.Message}"));
    }

    static DiskInfoReply Describe(DiskSummary disk, List<string> guests)
    {
        var top = disk.Top;
        var state = top is { Role: "template", State: "ready" } ? "template" : top.State;
        return new DiskInfoReply(
            disk.Name, top.Volume, top.Image, state, guests, disk.Hosts, top.VirtualSizeBytes, disk.UsedBytes, disk.Problems,
            [.. disk.Snapshots.Select(Describe)], top.Format, top.Protected == true) { Content = top.Content };
    }

    static DiskSnapshotReply Describe(VolumeReply snapshot)
    {
        var state = snapshot is { HalfMerged: true, State: "ready" } ? "half merged" : snapshot.State;
        return new(DiskSummary.SnapshotName(snapshot), snapshot.Volume, state, snapshot.VirtualSizeBytes, snapshot.AllocatedBytes)
        {
            Part = snapshot.Part,
        };
    }
}
