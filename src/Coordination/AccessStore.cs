using OvirtSpm.Formats;

namespace OvirtSpm.Coordination;

/// <summary>Stores the grants and the CA certificate on the LUN. Every host reads them, and only the SPM writes them.</summary>
/// <remarks>
/// The two copies are written in turn, the older one first, so a former SPM's late write can overwrite at most one. Readers ignore it,
/// because the epoch in the high bits makes its sequence number lower than any of the next SPM.
/// </remarks>
sealed class AccessStore(IControlArea controlArea)
{
    const int EpochShift = 24;

    ILeaseArea? area;

    /// <summary>Token checks read through a separate handle, so that they cannot delay a lease renewal.</summary>
    ILeaseArea Area =>
        area ??= controlArea.Aside(new Region(SpmLayout.Grants.OffsetBytes, SpmLayout.Grants.SizeBytes + SpmLayout.Authority.SizeBytes));

    static long AuthorityOffset => SpmLayout.Authority.OffsetBytes - SpmLayout.Grants.OffsetBytes;

    /// <returns>Null if the number was never assigned, or both copies are damaged.</returns>
    public async Task<GrantRecord?> ReadGrantAsync(int number)
    {
        var sector = controlArea.Layout.SectorSize;
        return (await ReadAsync((number - 1) * sector, SpmLayout.Grants.SizeBytes / 2, 1, GrantsFrom(number)))[0].Copies.Newest;
    }

    /// <returns>Grant g at index g − 1. The number of an unreadable record must not be reassigned.</returns>
    public Task<(RecordCopies<GrantRecord> Copies, bool IsUnreadable)[]> ReadGrantsAsync() =>
        ReadAsync(0, SpmLayout.Grants.SizeBytes / 2, GrantRecord.Most, GrantsFrom(1));

    public async Task<RecordCopies<AuthorityRecord>> ReadAuthorityAsync() => (await ReadAsync(
        AuthorityOffset, SpmLayout.Authority.SizeBytes / 2, 1, (ReadOnlySpan<byte> sector, int _, out AuthorityRecord? record) =>
            AuthorityRecord.TryParse(sector, controlArea.Superblock.Pool, out record)))[0].Copies;

    /// <param name="before">The copies that are currently stored.</param>
    /// <param name="record">Builds the record for a given sequence number.</param>
    /// <exception cref="Refusal">The term has ended. It is safe to retry the request.</exception>
    public Task WriteAsync(PoolFence fence, int number, RecordCopies<GrantRecord> before, Func<ulong, GrantRecord> record) => WriteAsync(
        fence, before, SpmLayout.Grants.OffsetBytes + (number - 1) * controlArea.Layout.SectorSize, SpmLayout.Grants.SizeBytes / 2,
        sector => record(Next(fence, before)).Format(sector));

    /// <inheritdoc cref="WriteAsync(PoolFence, int, RecordCopies{GrantRecord}, Func{ulong, GrantRecord})"/>
    public Task WriteAsync(PoolFence fence, RecordCopies<AuthorityRecord> before, byte[] certificate) => WriteAsync(
        fence, before, SpmLayout.Authority.OffsetBytes, SpmLayout.Authority.SizeBytes / 2,
        sector => new AuthorityRecord(controlArea.Superblock.Pool, Next(fence, before), certificate).Format(sector));

    static ulong Next<T>(PoolFence fence, RecordCopies<T> before) where T : class, ICopiedSector => Math.Max(before.NextSequence, fence.Epoch << EpochShift);

    async Task WriteAsync<T>(PoolFence fence, RecordCopies<T> before, long offsetBytes, long apartBytes, Action<byte[]> format) where T : class, ICopiedSector
    {
        var sector = new byte[controlArea.Layout.SectorSize];
        format(sector);
        var fenced = new FencedArea(controlArea.Spm, fence);
        await fenced.WriteAsync(offsetBytes + before.NextCopy * apartBytes, sector);
        await fenced.WriteAsync(offsetBytes + (1 - before.NextCopy) * apartBytes, sector);
    }

    delegate RecordError ParseSector<T>(ReadOnlySpan<byte> sector, int at, out T? record);

    ParseSector<GrantRecord> GrantsFrom(int first) =>
        (ReadOnlySpan<byte> sector, int at, out GrantRecord? record) =>
            GrantRecord.TryParse(sector, controlArea.Superblock.Pool, first + at, out record);

    async Task<(RecordCopies<T> Copies, bool IsUnreadable)[]> ReadAsync<T>(long offsetBytes, long apartBytes, int count, ParseSector<T> parse) where T : class, ICopiedSector
    {
        var size = controlArea.Layout.SectorSize;
        var (first, second) = (new byte[count * size], new byte[count * size]);
        await Area.ReadAsync(offsetBytes, first);
        await Area.ReadAsync(offsetBytes + apartBytes, second);
        return [.. Enumerable.Range(0, count).Select(at =>
        {
            var errors = (parse(first.AsSpan(at * size, size), at, out var one), parse(second.AsSpan(at * size, size), at, out var other));
            return (new RecordCopies<T>(one, other), one is null && other is null && errors != (RecordError.Empty, RecordError.Empty));
        })];
    }
}
