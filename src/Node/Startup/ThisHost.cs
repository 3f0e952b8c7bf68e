using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using System.Reflection;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Node.Startup;

/// <summary>This machine's clock, addresses and other process-wide services.</summary>
static class ThisHost
{
    public static readonly TimeProvider BootClock = new BootTimeProvider();

    public static readonly IChoice Choice = new SystemChoice();

    /// <param name="warn">Null for a command, which warns on stderr.</param>
    public static IHooks Hooks(Action<string>? warn = null) =>
        new HookFolder(warn ?? (text => Console.Error.WriteLine($"spm: warning: {text}")), BootClock);

    public static FenceAgents FenceAgents(string folder) => new(folder, BootClock);

    /// <summary>The machine's RAM, whatever limit the node's control group has.</summary>
    public static (long Total, long Huge) MemoryBytes()
    {
        var lines = File.ReadAllLines("/proc/meminfo").Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)).ToList();
        long BytesOf(string name) => 1024 * long.Parse(lines.Find(words => words[0] == name)?[1] ?? "0", CultureInfo.InvariantCulture);

        return (BytesOf("MemTotal:"), BytesOf("Hugetlb:"));
    }

    /// <summary>The addresses of all interfaces that are up, except loopback and link-local ones.</summary>
    public static IEnumerable<IPAddress> Addresses() => NetworkInterface.GetAllNetworkInterfaces().Where(one => one.OperationalStatus == OperationalStatus.Up)
        .SelectMany(one => one.GetIPProperties().UnicastAddresses).Select(one => one.Address).Where(address => !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal && address.GetAddressBytes() is not [169, 254, _, _]);

    /// <summary>True if the URL is local or has one of this machine's IP addresses. Names are not resolved.</summary>
    public static bool IsHere(string url) => NodeAddress.IsForOwnHostOnly(url)
        || Uri.TryCreate(url, UriKind.Absolute, out var there) && IPAddress.TryParse(there.Host.Trim('[', ']'), out var address) && Addresses().Contains(address);

    /// <summary>The host name, alone and qualified with each of the resolver's search domains.</summary>
    public static IEnumerable<string> Names()
    {
        const string Resolver = "/etc/resolv.conf";
        var name = Dns.GetHostName();
        var domains = File.Exists(Resolver)
            ? File.ReadLines(Resolver).Select(line => line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)).Where(words => words is ["search" or "domain", ..]).SelectMany(words => words[1..])
            : [];
        return domains.Select(domain => $"{name}.{domain.Trim('.')}").Prepend(name);
    }

    /// <summary>The names and addresses for which this host's certificate is valid.</summary>
    public static IReadOnlyCollection<string> CertificateNames(string name, string url) =>
    [
        name, new Uri(url).Host.Trim('[', ']'), "localhost", $"{IPAddress.Loopback}", $"{IPAddress.IPv6Loopback}", .. Names(),
        .. Addresses().Select(own => $"{own}"),
    ];

    /// <summary>The version of this program.</summary>
    public static string Build => Revision.Split('+')[0];

    /// <summary>The version with its commit hash, as published in the host record. The hash distinguishes builds.</summary>
    public static string Revision => string.Concat(InformationalVersion.Take(HostRecord.MostBuildBytes));

    static string InformationalVersion =>
        typeof(ThisHost).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "0";

    public static VolumeOps.Images.IImageFile OpenImage(string path) => ImageFile.Open(path);
}
