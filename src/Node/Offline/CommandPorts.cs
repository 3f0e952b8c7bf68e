using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Watchdogs;
using OvirtSpm.Node.Startup;
using OvirtSpm.Qemu;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Node.Offline;

/// <summary>What commands that run without a node need of this host.</summary>
static class CommandPorts
{
    /// <summary>For verbs that run without a node; what killed ones left there is removed first.</summary>
    internal static readonly Lazy<string> Scratch = new(() =>
    {
        QemuImager.RemoveLeftovers(Path.GetTempPath());
        return Path.GetTempPath();
    });

    /// <summary>Disks in and out of a pool through its nodes; the files are this host's.</summary>
    public static RemoteTransfer OpenRemoteTransfer(string url) => new RemoteTransfer(
        url,
        async (source, stop) => source.Format == DiskFormat.Raw ? new RawFileDisk(source)
            : await QemuTransfer.OpenAsync(new UnixVolumeServer(), Scratch.Value, source, ThisHost.BootClock, stop),
        async (raw, path, format, progress, stop) =>
        {
            using var source = await ImageSource.OpenAsync(raw, DiskFormat.Raw, ImageFile.Open(raw));
            await QemuTransfer.ConvertAsync(new UnixVolumeServer(), Scratch.Value, source, path, format, progress, stop);
        });

    /// <summary>What a file needs as a volume of a domain with oVirt's extents.</summary>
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
