using System.Text.RegularExpressions;
using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Block.Setup;

/// <summary>R64: finds out from sysfs whether a LUN's paths are independent of the host's network. In doubt, they are not.</summary>
/// <param name="sysfs">The root of sysfs; tests substitute another tree.</param>
sealed partial class LunTransport(string sysfs = "/sys")
{
    /// <summary>Whether every path is Fibre Channel, but not FCoE, or SAS.</summary>
    /// <param name="device">The device's sysfs directory.</param>
    public bool IsSeparate(string device)
    {
        if (Sysfs.Linked(device, "slaves", sysfs) is [_, ..] below)
        {
            return below.TrueForAll(IsSeparate);
        }
        var place = Sysfs.TargetOf(device);
        if (place.Contains("/end_device-", StringComparison.Ordinal))
        {
            return true;
        }
        if (RemotePort().Match(place) is { Success: true } port)
        {
            return IsFibreChannel(port.Groups[1].Value);
        }
        var controllers = Directory.Exists($"{device}/device") ? Directory.GetDirectories($"{device}/device", "nvme*") : [];
        var transports = controllers.Select(controller => Sysfs.Text($"{controller}/transport")).OfType<string>().ToList();
        return transports is [_, ..] && transports.TrueForAll(transport => transport == "fc");
    }

    /// <summary>FCoE adapters appear as Fibre Channel hosts too, but have other drivers or Ethernet's speeds.</summary>
    bool IsFibreChannel(string host) =>
        Sysfs.Text($"{sysfs}/class/scsi_host/{host}/proc_name") is "qla2xxx" or "lpfc"
        && Sysfs.Text($"{sysfs}/class/scsi_host/{host}/protocol") != "fcoe"
        && Sysfs.Text($"{sysfs}/class/fc_host/{host}/speed") is "4 Gbit" or "8 Gbit" or "16 Gbit" or "32 Gbit" or "64 Gbit" or "128 Gbit";

    [GeneratedRegex("/(host[0-9]+)/rport-")]
    private static partial Regex RemotePort();
}
