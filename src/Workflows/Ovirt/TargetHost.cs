using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Xml.Linq;

namespace OvirtSpm.Workflows.Ovirt;

/// <summary>What this host's libvirt offers to an imported guest.</summary>
/// <param name="Displays">Its video models and graphics types.</param>
/// <param name="Networks">libvirt's networks.</param>
sealed record TargetHost(bool HasKvm, string[] Machines, string[] Displays, string[] Bridges, string[] Networks)
{
    /// <summary>From <c>--cpu</c>.</summary>
    public string? Cpu { get; init; }

    /// <summary>From <c>--network</c>: the bridge or libvirt network for each of oVirt's networks.</summary>
    public Dictionary<string, string> Mapped { get; init; } = [];

    /// <summary>An older libvirt ignores an NBD disk's <c>reconnect</c> element, but its schema rejects it.</summary>
    public bool KnowsReconnect { get; init; }

    /// <summary>The Hyper-V enlightenments that its KVM offers.</summary>
    public string[] Enlightenments { get; init; } = [];

    /// <summary>QEMU silently uses UTC for a time zone that the host lacks.</summary>
    public Func<string, bool> HasZone { get; init; } = zone => File.Exists($"/usr/share/zoneinfo/{zone}");

    public Func<string, bool> HasFile { get; init; } = File.Exists;

    public static async Task<TargetHost> ReadAsync()
    {
        var capabilities = XElement.Parse(await Virsh.CallAsync("capabilities"));
        var arch = capabilities.Elements("guest").Elements("arch")
            .FirstOrDefault(one => (string?)one.Attribute("name") == "x86_64")
            ?? throw Refusal.Unsupported("libvirt on this host cannot run x86-64 guests. Install qemu-system-x86.");
        var hasKvm = arch.Elements("domain").Attributes("type").Any(type => type.Value == "kvm") && await MayOpenKvmAsync(capabilities);
        var devices = XElement.Parse(await Virsh.CallAsync("domcapabilities", "--arch=x86_64", $"--virttype={(hasKvm ? "kvm" : "qemu")}"));
        // A libvirt without its network driver has no networks.
        var networks = await Task.WhenAny(Virsh.CallAsync("net-list", "--all", "--name")) is { IsCompletedSuccessfully: true } listed
            ? await listed : "";
        return new(hasKvm, [.. arch.Descendants("machine").Select(machine => machine.Value)],
            [.. devices.Descendants("video").Concat(devices.Descendants("graphics")).Descendants("value").Select(value => value.Value)
                .Where(kind => kind != "spice" || HasIPv4())],
            [.. File.ReadLines("/proc/net/dev").Skip(2).Select(line => line.Split(':')[0].Trim())],
            networks.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            Enlightenments = [.. devices.Descendants("hyperv").Elements("enum").Elements("value").Select(value => value.Value)],
            KnowsReconnect = !Version.TryParse(await Virsh.CallAsync("--version"), out var version) || version >= new Version(9, 2),
        };
    }

    /// <returns>The type of an interface on an oVirt network, and its source; null if the host lacks that network.</returns>
    public (string Type, string Name)? Connect(string network)
    {
        var name = Mapped.GetValueOrDefault(network, network);
        return Bridges.Contains(name) ? ("bridge", name) : Networks.Contains(name) ? ("network", name)
            : Mapped.ContainsKey(network) ? ("bridge", name) : null;
    }

    /// <summary>SPICE cannot listen on 127.0.0.1 unless the host has another IPv4 address.</summary>
    static bool HasIPv4() => NetworkInterface.GetAllNetworkInterfaces().SelectMany(one => one.GetIPProperties().UnicastAddresses)
        .Any(one => one.Address.AddressFamily == AddressFamily.InterNetwork && !IPAddress.IsLoopback(one.Address));

    /// <summary>libvirt probes with root's privileges, so it also reports a KVM that QEMU's user cannot open.</summary>
    static async Task<bool> MayOpenKvmAsync(XElement capabilities) => !Environment.IsPrivilegedProcess
        || capabilities.Descendants("baselabel").FirstOrDefault(label => label.Value.StartsWith('+'))?.Value.Split(':')
            is not [var user, var group]
        || await HostTool.RunAsync("util-linux", "setpriv",
            [$"--reuid={user[1..]}", $"--regid={group[1..]}", "--init-groups", "find", "/dev/kvm", "-writable"]) is ['/', ..];
}
