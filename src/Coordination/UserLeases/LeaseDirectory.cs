using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination.UserLeases;

/// <summary>Read-only access to the named leases, through oVirt's index in the <c>xleases</c> volume.</summary>
sealed class LeaseDirectory(IControlArea controlArea)
{
    /// <summary>Returns a lease's byte offset in the <c>xleases</c> volume.</summary>
    /// <exception cref="Refusal">The lease does not exist, or the index is unusable.</exception>
    public async Task<long> FindAsync(string name) => XleasesLayout.LeaseOffsetBytes(Find(await IndexAsync(), name));

    /// <exception cref="Refusal">The index is unusable.</exception>
    public async Task<XleasesIndex> IndexAsync()
    {
        var index = await LeaseIndexStore.ReadAsync(controlArea);
        return index.Error == XleasesError.None
            ? index
            : throw Refusal.Damaged($"{controlArea.Path}: leases cannot be looked up by name: {LeaseIndexStore.Explain(index.Error)}.");
    }

    public static int Find(XleasesIndex index, string name)
    {
        if (index.Find(name) is not { } number)
        {
            throw Refusal.NotFound(
                $"lease '{name}' does not exist. 'spm lease list' shows all leases; 'spm lease create --name {Shell.Word(name)}' creates "
                    + "it.");
        }
        return index[number].Record is { IsUpdating: false }
            ? number
            : throw Refusal.Damaged(
                $"the creation or deletion of lease '{name}' did not complete; repair the index with 'spm lease rebuild-index'.");
    }

    public async Task<IReadOnlyList<LeaseReply>> ListAsync()
    {
        var index = await IndexAsync();
        var records = await new HostRecordStore(controlArea).ReadAllAsync();
        var leases = new List<LeaseReply>();
        for (var number = 0; number < XleasesLayout.Capacity(controlArea.ExternalLeases.SizeBytes); number++)
        {
            var (error, record) = index[number];
            if (record is { IsFree: true })
            {
                continue;
            }
            leases.Add(record is null
                ? new LeaseReply("?", XleasesLayout.LeaseOffsetBytes(number), "damaged", OwnerId: null, Generation: null, OwnerName: null,
                    Version: null, $"record {number} of the index is damaged: {error}; repair it with 'spm lease rebuild-index'")
                : await DescribeAsync(record, number, (id, generation) =>
                    records[id - 1].Reading(generation) is HostRecordReading.Usable { Record: var host } ? host.Name : null));
        }
        return leases;
    }

    async Task<LeaseReply> DescribeAsync(XleasesRecord record, int number, Func<int, ulong, string?> nameOf)
    {
        var offset = XleasesLayout.LeaseOffsetBytes(number);
        if (record.IsUpdating)
        {
            return new LeaseReply(record.Name, offset, "updating", OwnerId: null, Generation: null, OwnerName: null, Version: null,
                "its creation or deletion did not complete; repair the index with 'spm lease rebuild-index'");
        }
        var view = await LeaseDump.ResourceAsync(controlArea.ExternalLeases, offset, controlArea.Geometry);
        if (view.LeaderError != RecordError.None || view.Leader is not { } leader || !leader.Resource.Matches(LeaseName.Of(record.Name)))
        {
            return new LeaseReply(record.Name, offset, "damaged", OwnerId: null, Generation: null, OwnerName: null, Version: null,
                view.LeaderError == RecordError.None
                    ? $"its area holds another lease: '{view.Leader?.Resource}'" : view.LeaderError.Explain());
        }
        var owner = (int)leader.OwnerId;
        var released = leader.Timestamp == 0
            || leader.WriteId != leader.OwnerId && view.Votes.Any(vote => vote.HostId == owner && vote.Error == RecordError.None && vote.Vote.IsReleased);
        var sharers = view.Votes.Where(vote => vote.Mode.IsShared).ToList();
        var problem = view.Votes.FirstOrDefault(vote => vote.Error != RecordError.None) is { } bad
            ? $"the vote of host id {bad.HostId} is damaged ({bad.Error}), so no host can acquire the lease; " +
              "repair it with 'spm lease repair'" : null;
        return released
            ? new LeaseReply(record.Name, offset, sharers.Count > 0 ? "shared" : "free", OwnerId: null, Generation: null, OwnerName: null,
                leader.LeaseVersion, problem)
            : new LeaseReply(record.Name, offset, "held", owner, leader.OwnerGeneration, owner is >= 1 and <= 250 ? nameOf(owner, leader.OwnerGeneration) : null, leader.LeaseVersion, problem);
    }
}
