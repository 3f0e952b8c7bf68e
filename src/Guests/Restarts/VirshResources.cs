using System.Net;
using System.Net.NetworkInformation;

namespace OvirtSpm.Guests.Restarts;

/// <summary>Asks this host and its libvirt whether they have what a guest needs.</summary>
/// <remarks>None of these queries locks a domain, so they do not wait for another guest's start.</remarks>
static class VirshResources
{
    /// <exception cref="Refusal">libvirt does not answer.</exception>
    public static async Task<bool> HasAsync(GuestNeed need) => need.Kind switch
    {
        // A path on a network share may hang.
        NeedKind.Path => await Task.Run(() => Path.Exists(need.Name)),
        NeedKind.Interface => NetworkInterface.GetAllNetworkInterfaces().Any(card => card.Name == need.Name),
        NeedKind.Address => NetworkInterface.GetAllNetworkInterfaces().SelectMany(card => card.GetIPProperties().UnicastAddresses)
            .Any(own => own.Address.GetAddressBytes().SequenceEqual(IPAddress.Parse(need.Name).GetAddressBytes())),
        NeedKind.Network => (await Virsh.CallAsync("net-list", "--name")).Split('\n', StringSplitOptions.TrimEntries).Contains(need.Name),
        NeedKind.Secret => (await Virsh.CallAsync("secret-list")).Contains(need.Name, StringComparison.OrdinalIgnoreCase),
        NeedKind.Cpu => HostCpu.Read() == need.Name,
        _ => await Virsh.CallAsync("hostname") is not "",
    };
}
