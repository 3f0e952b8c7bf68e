using OvirtSpm.Formats.Domain;
using OvirtSpm.Leases.Resource;
using RecordError = OvirtSpm.Formats.RecordError;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>R34, R36, R37: reads and writes the term sector for quick takeover, and checks whether an SPM may be deposed.</summary>
sealed class OpenTerms(Membership membership)
{
    TermRecord? announced;

    IControlArea ControlArea => membership.ControlArea;

    /// <summary>The term record that this host last announced or opened.</summary>
    public TermRecord? Announced => announced;

    /// <summary>The term that this host would open under a fence.</summary>
    public OpenTerm Own(PoolFence fence) => new(fence.Epoch, membership.Identity.HostId, membership.Generation);

    /// <exception cref="IOException">The storage failed.</exception>
    public async Task<(RecordError Error, TermRecord? Record)> ReadAsync()
    {
        var sector = new byte[ControlArea.SectorSize];
        await ControlArea.Spm.ReadAsync(SpmLayout.TermOffsetBytes, sector);
        return (TermRecord.TryParse(sector, ControlArea.Superblock.Pool, out var record), record);
    }

    /// <summary>
    /// R34: writes this epoch to the term sector, which ends any earlier open term. Must complete before a takeover reads the metadata.
    /// </summary>
    /// <exception cref="IOException">The storage failed, or the term is over.</exception>
    public async Task AnnounceAsync(PoolFence fence)
    {
        var (error, last) = await ReadAsync();
        announced = (last ?? new TermRecord(ControlArea.Superblock.Pool, 0, false)) with { Epoch = fence.Epoch, IsOpen = false };
        if (error != RecordError.Empty)
        {
            await WriteAsync(fence, announced);
        }
    }

    /// <summary>
    /// Opens the term, so that another host may depose this SPM. This cannot be undone: a second write of the term sector could overwrite a
    /// successor's.
    /// </summary>
    /// <exception cref="IOException">The storage failed, or the term is over.</exception>
    public async Task OpenAsync(PoolFence fence, bool wasFalselySuspected, DateTimeOffset now)
    {
        membership.SpmLease!.AllowDeposing();
        fence.Open(async () => (await ReadAsync()).Record?.Epoch == fence.Epoch);
        membership.Keeper!.RenewEverySecond(fence.MayWrite);
        await WriteAsync(fence, announced = announced!.WithTimeout(wasFalselySuspected, now) with { IsOpen = true });
    }

    /// <param name="tags">The volume group's tags.</param>
    public async ValueTask<DeposedOwner> JudgeAsync(OpenTerm term, IEnumerable<string> tags) =>
        FencedBoot.Covers(tags, membership.RecordOf(term.Host, term.Generation)) ? DeposedOwner.Gone
            : await membership.SpmLease!.CheckDeposedAsync(term.Host, term.Generation, term.Epoch);

    /// <summary>The time until a host is proven dead, if it does not renew its host id again.</summary>
    public TimeSpan UntilDead(int host, TimeSpan now) =>
        membership.Timing.HostDead - (now - (membership.Keeper!.Hosts.Find(host)?.Since ?? now));

    /// <summary>R36: finds a host that could become SPM without avoiding the locations that a deposed SPM may still write (R35).</summary>
    /// <param name="afresh">Reads the lockspace instead of trusting the last renewal.</param>
    /// <returns>Why no SPM may be deposed; null if one may.</returns>
    /// <exception cref="IOException">The storage failed.</exception>
    public async Task<string?> FindObstacleAsync(int spm, bool afresh)
    {
        var table = membership.Keeper!.Hosts;
        var held = afresh
            ? (await HostWatch.HeldAsync(ControlArea)).Select(host => (Id: host.HostId, Generation: host.Lease?.OwnerGeneration ?? 0))
            : table.Snapshot().Where(host => host.State != HostState.Free).Select(host => (host.Id, host.Generation));
        var others = held.Where(host => host.Id != spm && host.Id != membership.Identity.HostId
            && !(table.Find(host.Id) is { State: HostState.Dead } dead && dead.Generation == host.Generation)).ToList();
        var members = others is [] ? [] : await new MemberRecordStore(ControlArea).ReadUpToAsync(Math.Min(others[^1].Id, SpmLayout.Hosts));
        foreach (var (id, generation) in others)
        {
            if (id > members.Length || members[id - 1].Newest is not { SparesDeposed: true } member || member.Generation < generation)
            {
                var record = membership.RecordOf(id, generation);
                return $"{KnownHost.Label(id, record?.Name)} " + (record is null ? "is still joining, or is another program such as sanlock"
                    : record.Url.Length == 0 ? "is an offline command" : "runs an earlier release");
            }
        }
        return null;
    }

    async Task WriteAsync(PoolFence fence, TermRecord record)
    {
        var sector = new byte[ControlArea.SectorSize];
        record.Format(sector);
        await (fence.Issue(() => ControlArea.Spm.WriteAsync(SpmLayout.TermOffsetBytes, sector))
            ?? throw new IOException("the lease's deadline passed before the term sector was written"));
    }
}
