using Microsoft.Extensions.Logging;
using OvirtSpm.Guests.Libvirt;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Maps;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Linux.Rings;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Block.Activation.Mapped;
using OvirtSpm.Storage.Block.Kernel;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Selects the data path for guest I/O on a LUN: device-mapper, or NBD with io_uring or with threads.</summary>
sealed class GuestPath
{
    readonly string? noMaps, noRings;
    readonly ILogger log;

    /// <exception cref="Refusal"><c>--activation dm</c> was requested, but device-mapper is not available.</exception>
    public GuestPath(NodeOptions options, Guid domain, bool isBlockDevice, ILogger log)
    {
        this.log = log;
        var isAuto = options.Activation == "auto";
        PrefersSockets = isAuto && options.GuestGroup is not null;
        noRings = !options.Ring ? "the setting 'ring' is false"
            : isBlockDevice && !Lun.HasHostsDeviceNodes ? "/dev is not the host's own"
            : Ring.WhyUnavailable();
        noMaps = !isAuto ? null
            : !isBlockDevice ? "the LUN is a file"
            : HoldGuard.MissingTool() is { } tool ? $"{tool} is not installed"
            : null;
        if (options.Activation != "nbd" && noMaps is null)
        {
            try
            {
                Maps = new VolumeMaps(DeviceMapper.OpenFor(domain), mapsNew: true, ThisHost.BootClock) { HoldsNew = isAuto || options.Tail, IsOptional = isAuto };
            }
            catch (Exception refused) when (isAuto && refused is Refusal or UnauthorizedAccessException)
            {
                noMaps = refused is Refusal { Code: RefusalCode.Conflict } ? "another node on this machine maps the domain's volumes"
                    : $"{DeviceMapper.Control} cannot be used";
            }
        }
        Maps ??= DeviceMapper.TryOpen() is { } mapper ? new VolumeMaps(mapper, mapsNew: false, ThisHost.BootClock) : null;
    }

    public bool HasRings => noRings is null;

    /// <summary>
    /// Set whenever device-mapper is usable, even with NBD: guests may still have the maps of a previous node process open.
    /// </summary>
    public VolumeMaps? Maps { get; }

    /// <inheritdoc cref="Activation.VolumeExporter.PrefersSockets"/>
    public bool PrefersSockets { get; }

    public DataPathReply Describe() => new(
        Maps is { MapsNew: true } && !PrefersSockets ? "dm" : "nbd", noRings is null ? "io_uring" : "threads",
        noMaps ?? (PrefersSockets ? "--guest-group is set (this does not apply to libvirt's guests, which are mapped)" : null), noRings);

    public UnixVolumeServer Server(SocketGroup? guests) => new()
    {
        Log = log,
        // Only root can read what libvirt has recorded about its guests.
        Accepts = Environment.IsPrivilegedProcess ? new GuestSockets(root: "").Accepts : null,
        KeepsClients = true, Guests = guests, UsesRings = noRings is null, NoRing = why => log.Warn($"one guest's disk is served by threads, which is slower: {why}"),
    };
}
