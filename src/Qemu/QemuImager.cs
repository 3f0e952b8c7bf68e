using OvirtSpm.Formats.Qcow2;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Qemu;

/// <summary>
/// Initializes new volumes. qemu-img writes qcow2 images through our NBD socket; zeros are written directly to the extents.
/// </summary>
/// <param name="scratch">The parent directory for sockets; each operation gets its own subdirectory.</param>
sealed class QemuImager(IExtentSpace space, IVolumeServer server, string scratch, TimeProvider clock) : IVolumeImager
{
    public const string SocketPrefix = "spm-new-";

    /// <summary>R13: the most that is zeroed or discarded between two checks of the fence.</summary>
    const long ZeroStep = 32L << 20;

    static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    public IImageTransfer Transfer { get; } = new QemuTransfer(space, server, scratch, clock);

    public IImageTool Content { get; } = new QemuImageTool(space, server, scratch, clock);

    public async Task<Qcow2Sizes?> SizesAsync(ImageLayer image)
    {
        using var open = space.Open(image.Volume);
        return await Qcow2Sizes.ReadAsync(new VolumeImage(SegmentTable.Of(space, image.Volume, image.Segments)));
    }

    public async Task<IReadOnlyList<string>> InternalSnapshotsAsync(ImageLayer image)
    {
        using var open = space.Open(image.Volume);
        return await Qcow2SnapshotNames.ReadAsync(new VolumeImage(SegmentTable.Of(space, image.Volume, image.Segments)));
    }

    public async Task CreateCowAsync(string volume, IReadOnlyList<SegmentReply> segments, long virtualSizeBytes, Func<bool> mayWrite, ParentName? parent = null)
    {
        var layer = new ImageLayer(volume, VolumeFormat.Cow, segments.Sum(segment => segment.LengthBytes), segments, parent is not null);
        await using var served = await ServedLayers.ServeAsync(space, server, scratch, clock, [layer], mayWrite, _ => true, isNew: true);
        // Without -u, qemu-img would try to open the parent by its name, which is not a path on this host.
        string[] below = parent is null ? [] : ["-u", "-b", parent.Volume, "-F", parent.Format == VolumeFormat.Cow ? "qcow2" : "raw"];
        below = parent is { UsesSubclusters: true } ? [.. below, "-o", "extended_l2=on,cluster_size=64k"] : below;
        using var limit = new CancellationTokenSource(Limit, clock);
        try
        {
            await QemuCommand.RunAsync(
                $"creating the image of volume {volume}",
                served.Directory, ["create", "-q", "-f", "qcow2", .. below, served.UriOf(layer), $"{virtualSizeBytes}"], null, limit.Token);
            await served.FlushAsync();
        }
        catch (OperationCanceledException)
        {
            throw Refusal.Unavailable(
                $"qemu-img did not create the image of volume {volume} within {Limit.TotalSeconds:0} s. Is the storage slow?");
        }
    }

    public async Task ZeroAsync(IReadOnlyList<SegmentReply> segments, Func<bool> mayWrite, Action<long>? done = null)
    {
        var pieces = Pieces(segments);
        foreach (var piece in pieces)
        {
            await InStepsAsync(piece, ZeroStep, mayWrite, done, (at, length) => piece.Device.ZeroAsync(at, length, mayPunch: false));
        }
        await FlushAsync(pieces);
    }

    public async Task<IReadOnlyList<string>> DiscardAsync(IReadOnlyList<SegmentReply> segments, Func<bool> mayWrite, Action<long>? done = null)
    {
        var pieces = Pieces(segments);
        foreach (var piece in pieces.Where(piece => piece.Device.DiscardStepBytes > 0))
        {
            await InStepsAsync(piece, Math.Min(piece.Device.DiscardStepBytes, ZeroStep), mayWrite, done, piece.Device.DiscardAsync);
        }
        await FlushAsync(pieces);
        return [.. pieces.Where(piece => piece.Device.DiscardStepBytes == 0).Select(piece => piece.Device.Name).Distinct()];
    }

    /// <summary>Resolves all segments before the first write, so that a missing device does not leave the work half done.</summary>
    List<VolumeSegment> Pieces(IReadOnlyList<SegmentReply> segments) => [.. segments.Select(segment => space.Segment(
        "to be cleared", segment))];

    static async Task InStepsAsync(VolumeSegment piece, long step, Func<bool> mayWrite, Action<long>? done, Func<long, long, ValueTask> act)
    {
        for (var at = 0L; at < piece.LengthBytes; at += step)
        {
            if (!mayWrite())
            {
                throw Refusal.NotLeader("this host stopped being SPM while clearing free extents; try again.");
            }
            var length = Math.Min(step, piece.LengthBytes - at);
            await act(piece.DeviceOffsetBytes + at, length);
            done?.Invoke(length);
        }
    }

    static async Task FlushAsync(List<VolumeSegment> pieces)
    {
        foreach (var device in pieces.Select(piece => piece.Device).Distinct())
        {
            await device.FlushAsync();
        }
    }

    /// <summary>Removes the sockets, and kills the tools, that a killed process left in this directory.</summary>
    public static void RemoveLeftovers(string scratch) => ScratchDirectory.RemoveLeftovers(scratch, SocketPrefix);
}
