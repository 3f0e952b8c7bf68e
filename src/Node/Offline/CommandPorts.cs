using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Linux.Watchdogs;
using OvirtSpm.Node.Startup;
using OvirtSpm.Qemu;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Node.Offline;

/// <summary>Provides the host services that offline commands need.</summary>
static class CommandPorts
{
    /// <summary>The temporary directory of offline commands. Leftovers of killed commands are removed on first use.</summary>
    internal static readonly Lazy<string> Scratch = new(() =>
    {
        QemuImager.RemoveLeftovers(Path.GetTempPath());
        return Path.GetTempPath();
    });

    /// <summary>Imports and exports local files through a pool's nodes.</summary>
    public static RemoteTransfer OpenRemoteTransfer(ConnectNode connect, string url) => new RemoteTransfer(
        connect, url,
        (source, stop) => QemuTransfer.OpenAsync(new UnixVolumeServer(), Scratch.Value, source, ThisHost.BootClock, stop),
        async (raw, path, format, progress, stop) =>
        {
            using var source = await ImageSource.OpenAsync(raw, DiskFormat.Raw, ImageFile.Open(raw));
            await QemuTransfer.ConvertAsync(new UnixVolumeServer(), Scratch.Value, source, path, format, progress, stop);
        }) { CreateFile = path => new BulkFile(path), CreateMemory = SharedMemory.TryCreate };

    /// <summary>Measures the space that an image file would need as a volume, with oVirt's extent size.</summary>
    public static async Task<MeasureReply> MeasureAsync(ImageSource source, CancellationToken stop) => SizeRequirement.Of(
        source.VirtualSizeBytes, await QemuTransfer.MeasureAsync(new UnixVolumeServer(), Scratch.Value, source, VolumeFormat.Cow, stop),
        GrowthPolicy.Default, DomainLimits.ExtentBytes);

    public static OfflinePorts Offline()
    {
        var machine = MachineId.ReadOrRandom();
        return new OfflinePorts(
            ThisHost.BootClock, ThisHost.BootClock, ThisHost.Choice,
            id => new HostIdentity(id, OfflineHostIds.Name(id), "offline", machine, BootId.Read(), "", ThisHost.Revision),
            domain => new QemuImager(domain, new UnixVolumeServer(), Scratch.Value, ThisHost.BootClock),
            note => Console.Error.WriteLine($"spm: {note}"))
        {
            KillTimer = () => new KillTimer(),
        };
    }
}
