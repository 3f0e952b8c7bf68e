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
        var unmarked = afresh
            ? from host in await HostWatch.HeldAsync(ControlArea)
              where !(host.IsReadable && host.Lease!.IsMarked)
              select (Id: host.HostId, Generation: host.Lease?.OwnerGeneration ?? 0, Name: $"{host.Lease?.Resource}")
            : from host in table.Snapshot()
              where host.State != HostState.Free && !host.IsMarked
              select (host.Id, host.Generation, host.Name);
        foreach (var (id, generation, leaseName) in unmarked)
        {
            var isDead = table.Find(id) is { State: HostState.Dead } dead && dead.Generation == generation;
            if (id != spm && id != membership.Identity.HostId && !isDead)
            {
                return $"{KnownHost.Label(id, membership.RecordOf(id, generation)?.Name)} {Describe(id, leaseName)}";
            }
        }
        return null;
    }

    static string Describe(int id, string leaseName)
    {
        if (!HostIdentity.IsLeaseName(leaseName))
        {
            return "is held by another program, such as sanlock";
        }
        return id is >= OfflineHostIds.First and <= OfflineHostIds.Last ? "is an offline command" : "is not held by a node of this pool";
    }

    async Task WriteAsync(PoolFence fence, TermRecord record)
    {
        var sector = new byte[ControlArea.SectorSize];
        record.Format(sector);
        await (fence.Issue(() => ControlArea.Spm.WriteAsync(SpmLayout.TermOffsetBytes, sector))
            ?? throw new IOException("the lease's deadline passed before the term sector was written"));
    }
}
