using System.Net;
using System.Net.NetworkInformation;
using System.Reflection;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Node.Startup;

/// <summary>What every part gets of this machine.</summary>
static class ThisHost
{
    public static readonly TimeProvider BootClock = new BootTimeProvider();

    public static readonly IChoice Choice = new SystemChoice();

    /// <param name="warn">Null for a command, which warns on stderr.</param>
    public static IHooks Hooks(Action<string>? warn = null) =>
        new HookFolder(warn ?? (text => Console.Error.WriteLine($"spm: warning: {text}")), BootClock);

    public static FenceAgents FenceAgents(string folder) => new(folder, BootClock);

    /// <summary>What other hosts may know this one by: of every interface that is up, without loopback and what counts on one cable only.</summary>
    public static IEnumerable<IPAddress> Addresses() => NetworkInterface.GetAllNetworkInterfaces().Where(one => one.OperationalStatus == OperationalStatus.Up)
        .SelectMany(one => one.GetIPProperties().UnicastAddresses).Select(one => one.Address).Where(address => !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal && address.GetAddressBytes() is not [169, 254, _, _]);

    /// <summary>An address leads to this machine.</summary>
    public static bool IsHere(string url) => NodeAddress.IsForOwnHostOnly(url)
        || Uri.TryCreate(url, UriKind.Absolute, out var there) && IPAddress.TryParse(there.Host.Trim('[', ']'), out var address) && Addresses().Contains(address);

    /// <summary>What this machine is called on its network: its name, and that in each domain in which its resolver looks for names.</summary>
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

    /// <summary>The version with its commit, as other hosts are told: releases differ in nothing else.</summary>
    public static string Revision => string.Concat(InformationalVersion.Take(HostRecord.MostBuildBytes));

    static string InformationalVersion =>
        typeof(ThisHost).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "0";
}
