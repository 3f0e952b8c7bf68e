using Microsoft.Extensions.Logging;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Storage.Block.Activation.Mapped;
using OvirtSpm.Storage.Block.Activation.Mapped.Tail;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Opens a volume's data path: an NBD export or a device-mapper device. The caller has marked the volume active.</summary>
sealed class VolumeExporter(
    PoolDomain domain, ActivationMaps maps, ActiveVolumes active, IVolumeServer server, Func<Guid, IGrowthRequests> growth,
    string socketDirectory, TimeSpan holdLimit, TimeProvider clock, ExportMetrics metrics, ILogger log)
{
    /// <summary>
    /// Limits the search for an image's end, which blocks other activations. On a timeout, the volume starts without a reserve.
    /// </summary>
    static readonly TimeSpan ImageEndLimit = TimeSpan.FromSeconds(2);

    /// <summary>The device-mapper data path; null if all volumes are served over NBD.</summary>
    public VolumeMaps? Mapped { get; init; }

    /// <summary>QEMU runs as a user that may open sockets. Only a manager, such as libvirt, gives it access to block devices.</summary>
    public bool PrefersSockets { get; init; }

    public string SocketOf(Guid volume) => SocketOf(socketDirectory, volume);

    /// <returns>The volume whose socket has this path, whether it is active or not.</returns>
    public static Guid? VolumeOfSocket(string socketDirectory, string path) =>
        Guid.TryParse(Path.GetFileNameWithoutExtension(path), out var volume) && path == SocketOf(socketDirectory, volume) ? volume : null;

    /// <inheritdoc cref="IVolumeServer.FormerUsers"/>
    public IReadOnlyList<string> FormerUsers(Guid volume) => server.FormerUsers(SocketOf(volume));

    /// <inheritdoc cref="IVolumeServer.IsExplicit"/>
    public bool IsExplicit(Guid volume) => server.IsExplicit(SocketOf(volume));

    public void SetExplicit(Guid volume, bool isExplicit) => server.SetExplicit(SocketOf(volume), isExplicit);

    public void RefuseMappedExclusive(bool exclusive)
    {
        if (exclusive && Mapped is { MapsNew: true, IsOptional: false })
        {
            // R12: the deadline cannot be checked before a write that goes directly to the kernel.
            throw Refusal.Invalid("a volume activated through device-mapper could accept writes after its lease has expired, "
                + "so it cannot be exclusive: start the node with --activation nbd.");
        }
    }

    /// <param name="again">The volume is being restored after a restart, and a guest may be waiting at its socket.</param>
    public async Task<ActiveVolume> ServeAsync(
        DomainView view, VolumeInfo volume, int slot, bool readOnly, VolumeLease? lease = null, bool again = false,
        DataRoute route = DataRoute.Default)
    {
        var group = view.Group;
        maps.RefuseFenced();
        var isManaged = route == DataRoute.Managed && volume.Slot?.Role != VolumeRole.Shared;
        var mayBecomeWritable = isManaged
            || volume.Slot?.Role != VolumeRole.Shared && !ImageChain.ChildrenOf(volume.Uuid, view.Volumes).IsEmpty;
        var table = domain.Devices.Table(group, group.Find(volume.Name)!);
        var (size, nominal) = (SizeOf(volume, group), DomainView.NominalBytes(volume, group.ExtentSizeBytes));
        var socket = SocketOf(volume.Uuid);
        // After an interrupted extend, a map would expose the surplus extents, and the next extend would zero guest data there.
        var isCutShort = table.AllocatedBytes > size;
        var suitsMap = lease is null && !isCutShort && table.Devices.All(device => device.Number is not null);
        var onSocket = route == DataRoute.Socket || route == DataRoute.Default && PrefersSockets && !again;
        // A device has a fixed size, and a flat volume's maximum rises with each internal snapshot.
        onSocket |= volume.Slot?.IsFlat() == true;
        // R10: a QEMU that has lost the socket must either return to it, or keep every other writer out.
        onSocket |= (again || !readOnly) && Mapped?.Has(group, group.Find(volume.Name)!) == false && FormerUsers(volume.Uuid) is not [];
        if (!onSocket && Mapped is { } mapped && group.Find(volume.Name) is { } lv
            && mapped.Wants(group, lv, suitsMap && (!again || mapped.Has(group, lv) && FormerUsers(volume.Uuid) is [])))
        {
            if (isCutShort && !again)
            {
                throw Refusal.Conflict($"cannot map volume {volume.Name}: an extend operation on it was interrupted. "
                    + $"Run 'spm volume extend {volume.Name} {table.AllocatedBytes}' first.");
            }
            if (lease is not null)
            {
                throw Refusal.Conflict($"volume {volume.Name} is open on this host as a device-mapper device, which cannot be exclusive. "
                    + "Stop the program that has it open, then activate the volume again.");
            }
            table = isCutShort ? new SegmentTable(table.Locate(0, size), table.Epoch, table.Seqno) : table;
            await (again && RelocationFollower.IsDraining(group) ? mapped.RelocateAsync(group, lv, table) : Task.CompletedTask);
            var map = await mapped.OpenAsync(
                group, lv, table, size, readOnly, isThin: isManaged || volume.Slot is { Format: VolumeFormat.Cow },
                new TailOptions(holdLimit, growth(volume.Uuid), metrics, log)
                    { NominalBytes = () => active.Find(volume.Uuid)?.NominalBytes ?? nominal },
                () => WrittenAsync(volume, table), mayBecomeWritable);
            return active.Put(new ActiveVolume(volume.Uuid, slot, readOnly, map, map) { NominalBytes = nominal });
        }
        var options = new VolumeExportOptions(volume.Name, readOnly ? DomainView.MaximumBytes(volume, group.ExtentSizeBytes) : size)
        {
            ReadOnly = readOnly,
            MayBecomeWritable = mayBecomeWritable,
            AnnouncedBytes = volume.Slot is not { Format: VolumeFormat.Cow } ? 0
                : Math.Max(size, CowSizes.MaximumBytes(SpaceTags.Parse(group.Tags).MaxDiskBytes, group.ExtentSizeBytes)),
            HoldLimit = holdLimit,
            PassTrims = () => SpaceTags.Parse(domain.Latest.Tags).Discards,
            Issue = lease is null ? null : lease.Issue,
        };
        var export = new VolumeExport(options, table, domain.Lun.SectorSize, growth(volume.Uuid), clock, metrics);
        var served = server.Serve(socket, export);
        return active.Put(new ActiveVolume(volume.Uuid, slot, readOnly, export, served, lease)
            { NominalBytes = nominal, IsFlat = volume.Slot.IsFlatCow() });
    }

    /// <remarks>QEMU resizes and snapshots a flat volume without notice, so only the SPM enforces its limit.</remarks>
    public static long SizeOf(VolumeInfo volume, VolumeGroup group) => Math.Max(
        DomainView.LimitBytes(volume, group.ExtentSizeBytes),
        volume.Slot.IsFlatCow() ? CowSizes.MaximumBytes(DomainLimits.LargestDiskBytes, group.ExtentSizeBytes) : 0);

    static string SocketOf(string directory, Guid volume) => Path.Combine(directory, $"{volume}.sock");

    /// <summary>The end of the data in a volume that is not open; its allocated size if the image does not reveal it.</summary>
    async ValueTask<long> WrittenAsync(VolumeInfo volume, SegmentTable table)
    {
        if (volume.Slot is not { Format: VolumeFormat.Cow })
        {
            return table.AllocatedBytes;
        }
        try
        {
            var image = new TimedImage(new VolumeImage(table), ImageEndLimit, clock);
            return (await Qcow2End.FindAsync(image).AsTask().WaitAsync(ImageEndLimit, clock)).EndOffset;
        }
        catch (Exception unknown) when (unknown is Qcow2Refused or IOException or TimeoutException)
        {
            // The program that opens the image reports the error. Here, no part of the volume counts as reserve.
            return table.AllocatedBytes;
        }
    }
}
