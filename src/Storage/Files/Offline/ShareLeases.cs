using System.Buffers.Binary;
using OvirtSpm.Formats.Xleases;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Storage.Files.Offline;

/// <summary>
/// The leases of an oVirt file domain. In a local domain, oVirt's SPM holds a flock on <c>ids</c> instead, which makes opening them fail.
/// </summary>
sealed class ShareLeases : IOvirtLeases, IDisposable
{
    readonly IControlDevice ids, leases, named;

    ShareLeases(FileStorage storage, LeaseTiming timing, IControlDevice ids, IControlDevice leases, IControlDevice named)
    {
        (this.ids, this.leases, this.named) = (ids, leases, named);
        (Path, Lockspace, Timing) = (storage.Share.Path, storage.Uuid.ToString(), timing);
        Geometry = GeometryOf(storage);
        (Ids, Leases) = (ids.Window(0, ids.SizeBytes), leases.Window(0, leases.SizeBytes));
    }

    public string Path { get; }

    public ILeaseArea Ids { get; }

    public LeaseTiming Timing { get; }

    public string Lockspace { get; }

    public LeaseGeometry Geometry { get; }

    public ILeaseArea Leases { get; }

    public long SpmLeaseOffset => DomainLimits.SpmLeaseSlot * DomainLimits.AlignmentBytes;

    /// <summary>Lists the holders of host ids, without writing anything.</summary>
    public static async Task<IReadOnlyList<HostHolder>> HeldAsync(FileStorage storage)
    {
        if (await storage.Share.StatAsync(DomainFiles.Ids) is not { } there || there.SizeBytes < GeometryOf(storage).AlignBytes)
        {
            return [];
        }
        using var ids = storage.Share.OpenRecords(DomainFiles.Ids, readOnly: true, storage.Description.BlockSize);
        var area = ids.Window(0, ids.SizeBytes);
        return await IsFreshAsync(area, 0) ? [] : await HostWatch.HeldAsync(new OnlyIds(storage.Share.Path, area));
    }

    /// <summary>Grows the lease files to the required sizes and initializes missing leases. Existing leases are kept.</summary>
    /// <exception cref="Refusal">Another process is initializing the leases, or oVirt is SPM of this local domain.</exception>
    public static async Task<ShareLeases> PrepareAsync(FileStorage storage, LeaseTiming timing, TimeProvider clock, string what)
    {
        var (share, geometry) = (storage.Share, GeometryOf(storage));
        var opened = new List<IControlDevice>();
        try
        {
            foreach (var (file, bytes) in DomainFiles.OfLeases(geometry))
            {
                if (file == DomainFiles.ExternalLeases && await share.StatAsync(file) is null)
                {
                    // oVirt creates none in a local domain.
                    await share.CreateFileAsync(file, 0);
                }
                var there = await share.StatAsync(file)
                    ?? throw Refusal.Damaged(
                        $"{share.Path}: {what}: {file} is missing. Restore it from a backup; an empty file is enough where "
                        + "oVirt keeps no leases.");
                if (there.SizeBytes < bytes)
                {
                    await share.ResizeAsync(file, bytes);
                }
                opened.Add(share.OpenRecords(file, readOnly: false, storage.Description.BlockSize));
            }
            var made = new ShareLeases(storage, timing, opened[0], opened[1], opened[2]);
            await made.FormatAsync(clock, what);
            return made;
        }
        catch
        {
            opened.ForEach(file => file.Dispose());
            throw;
        }
    }

    public bool TryLockHostId(int hostId) => ids.TryLock(Geometry.HostIdOffset(hostId), ids.SectorSize);

    public Task WhenAllWritesReturnedAsync() => Task.WhenAll(ids.WhenAllWritesReturnedAsync(), leases.WhenAllWritesReturnedAsync(), named.WhenAllWritesReturnedAsync());

    public void Dispose()
    {
        foreach (var file in (IControlDevice[])[ids, leases, named])
        {
            file.Dispose();
        }
    }

    static LeaseGeometry GeometryOf(FileStorage storage) => LeaseGeometry.For(storage.Description.BlockSize, (int)DomainLimits.AlignmentBytes);

    /// <summary>
    /// Initializes missing leases, which no host can be holding. A lock on all host id sectors keeps two processes from doing so at once.
    /// </summary>
    async Task FormatAsync(TimeProvider clock, string what)
    {
        if (!await IsFreshAsync(Ids, 0) && !await IsFreshAsync(Leases, SpmLeaseOffset))
        {
            return;
        }
        if (!ids.TryLock(0, Geometry.AlignBytes))
        {
            throw Refusal.Conflict($"{Path}: {what}: another program is creating its leases. Try again when it has finished.");
        }
        try
        {
            if (await IsFreshAsync(Leases, SpmLeaseOffset))
            {
                await ResourceFormat.InitialiseAsync(Leases, SpmLeaseOffset, Geometry, Lockspace, IControlArea.SpmResource);
            }
            var index = new byte[XleasesLayout.IndexBytes];
            var external = named.Window(0, named.SizeBytes);
            await external.ReadAsync(XleasesLayout.IndexOffsetBytes, index);
            if (XleasesIndex.Read(index, Lockspace).Error == XleasesError.Empty)
            {
                await LeaseIndexStore.WriteWholeAsync(external, Lockspace, clock.GetUtcNow(), new Dictionary<int, XleasesRecord>());
            }
            if (await IsFreshAsync(Ids, 0))
            {
                // Initialize the lockspace last, so that any host that can join finds the other leases.
                await LockspaceFormat.InitialiseAsync(Ids, Geometry, Lockspace, id => id is >= OfflineHostIds.First and <= OfflineHostIds.Last ? 1 : (int)Timing.IoTimeout.TotalSeconds);
            }
        }
        finally
        {
            ids.Unlock(0, Geometry.AlignBytes);
        }
    }

    /// <summary>Whether the area lacks a magic number, which means that it was never completely initialized.</summary>
    static async Task<bool> IsFreshAsync(ILeaseArea area, long offset)
    {
        var sector = new byte[area.SectorSize];
        await area.ReadAsync(offset, sector);
        return BinaryPrimitives.ReadUInt32LittleEndian(sector) == 0;
    }

    sealed record OnlyIds(string Path, ILeaseArea Ids) : IHostIds
    {
        public LeaseTiming Timing => new(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(60));
    }
}
