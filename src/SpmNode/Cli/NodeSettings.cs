using System.CommandLine;
using Microsoft.Extensions.Configuration;
using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.SpmNode.Machine;
using OvirtSpm.Volumes.SpmVolume;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Where a node's options come from: file, then environment <c>SPM__…</c>, then the command line; the last one counts.</summary>
static class NodeSettings
{
    public const string DefaultFile = HostSettings.DefaultFile;

    static readonly Option<string?> lun = new("--lun", "--domain") { Description = "the domain: the shared LUN, or the directory of a domain on files" };
    static readonly Option<string[]> devices = CommonOptions.Devices("the domain's other devices, and those that may be added to it");
    static readonly Option<int?> hostId = new("--host-id") { Description = "1 to 239, unique in the pool; the node takes a free one unless given" };
    static readonly Option<string?> name = new("--name") { Description = "unique in the pool; the machine's name unless given" };
    static readonly Option<string?> listen = new("--listen") { Description = "ADDRESS:PORT of the API; port 0 lets the kernel choose" };
    static readonly Option<bool?> insecureListen = new("--insecure-listen") { Description = "answer everybody who reaches the address of --listen, unencrypted: he may do everything" };
    static readonly Option<string?> loopback = new("--loopback") { Description = "who may ask over loopback: owner (root and the node's own user) or open (every user of this host, unsafe)" };
    static readonly Option<string?> adminGroup = new("--admin-group") { Description = "a group of this host whose members may use the node's socket, as operators" };
    static readonly Option<string?> guestGroup = new("--guest-group") { Description = "the group that QEMU runs as: its members may open the sockets of active volumes" };
    static readonly Option<string?> advertise = new("--advertise") { Description = "the URL other hosts are told" };
    static readonly Option<string?> tlsCertificate = new("--tls-certificate") { Description = "a certificate of your own for people on other machines (PEM), with --tls-key" };
    static readonly Option<string?> tlsKey = new("--tls-key") { Description = "its private key (PEM)" };
    static readonly Option<string?> messages = new("--messages") { Description = "how hosts ask each other: akka (over HTTP where no message arrives) or http" };
    static readonly Option<int?> messagesPort = new("--messages-port") { Description = "port for messages between hosts; 0 lets the kernel choose" };
    static readonly Option<string?> state = new("--state") { Description = "directory for what must survive the process" };
    static readonly Option<int?> sectorSize = new("--sector-size") { Description = "for a file: 512 or 4096" };
    static readonly Option<string?> activation = new("--activation") { Description = "nbd (this node serves volumes on sockets), dm (the kernel maps them, as LVM does) or auto (dm with --tail where host and LUN allow it, else nbd)" };
    static readonly Option<bool?> tail = new("--tail") { Description = "with dm: writes behind the end of a volume wait for space, too, instead of pausing the guest" };
    static readonly Option<string?> watchdog = new("--watchdog") { Description = "none (unsafe), wdmd, or a device such as /dev/watchdog" };
    static readonly Option<string?> sleep = new("--sleep") { Description = "logind (hand over before this machine sleeps) or none" };
    static readonly Option<double?> holdLimit = new("--hold-limit") { Description = "seconds a write behind the end of its volume waits for space (20); below 30 for guests with SATA or IDE disks" };

    public static IReadOnlyList<Option> Options => [lun, devices, hostId, name, listen, insecureListen, loopback, adminGroup, guestGroup, advertise, tlsCertificate, tlsKey, messages, messagesPort, state, sectorSize, activation, tail, watchdog, sleep, holdLimit];

    public static NodeOptions Read(ParseResult parsed, string? file)
    {
        var builder = new ConfigurationBuilder();
        try
        {
            builder.AddInMemoryCollection(SettingsFile.Read(Path.GetFullPath(file ?? DefaultFile), optional: file is null, text => Console.Error.WriteLine($"spm: {text}")));
            builder.AddEnvironmentVariables("SPM__");
            builder.AddInMemoryCollection(OtherNames());
            builder.AddInMemoryCollection(Given(parsed));
            var options = new NodeOptions();
            builder.Build().Bind(options);
            if (parsed.GetValue(devices) is { Length: > 0 } given)
            {
                // As one setting: entry by entry, the file's others would stay.
                options.Devices = given;
            }
            return Checked(options);
        }
        catch (Exception bad) when (bad is InvalidDataException or FormatException or FileNotFoundException or InvalidOperationException)
        {
            throw Refusal.Invalid($"the configuration cannot be read: {bad.Message}");
        }
    }

    /// <summary><c>SPM__DOMAIN</c> is <c>SPM__LUN</c>.</summary>
    static Dictionary<string, string?> OtherNames()
    {
        var environment = new ConfigurationBuilder().AddEnvironmentVariables("SPM__").Build();
        var (domain, lun) = (environment[SettingsFile.Domain], environment[nameof(NodeOptions.Lun)]);
        return string.IsNullOrEmpty(domain) ? []
            : string.IsNullOrEmpty(lun) || lun == domain ? new() { [nameof(NodeOptions.Lun)] = domain }
            : throw Refusal.Invalid($"SPM__DOMAIN is '{domain}' and SPM__LUN is '{lun}': they are two names of one setting. Give one of them.");
    }

    static Dictionary<string, string?> Given(ParseResult parsed)
    {
        var given = new Dictionary<string, string?>
        {
            [nameof(NodeOptions.Lun)] = parsed.GetValue(lun),
            [nameof(NodeOptions.HostId)] = parsed.GetValue(hostId)?.ToString(),
            [nameof(NodeOptions.Name)] = parsed.GetValue(name),
            [nameof(NodeOptions.Listen)] = parsed.GetValue(listen),
            [nameof(NodeOptions.InsecureListen)] = parsed.GetValue(insecureListen)?.ToString(),
            [nameof(NodeOptions.Loopback)] = parsed.GetValue(loopback),
            [nameof(NodeOptions.AdminGroup)] = parsed.GetValue(adminGroup),
            [nameof(NodeOptions.GuestGroup)] = parsed.GetValue(guestGroup),
            [nameof(NodeOptions.AdvertiseUrl)] = parsed.GetValue(advertise),
            [nameof(NodeOptions.TlsCertificate)] = parsed.GetValue(tlsCertificate),
            [nameof(NodeOptions.TlsKey)] = parsed.GetValue(tlsKey),
            [nameof(NodeOptions.Messages)] = parsed.GetValue(messages),
            [nameof(NodeOptions.MessagesPort)] = parsed.GetValue(messagesPort)?.ToString(),
            [nameof(NodeOptions.State)] = parsed.GetValue(state),
            [nameof(NodeOptions.SectorSize)] = parsed.GetValue(sectorSize)?.ToString(),
            [nameof(NodeOptions.Activation)] = parsed.GetValue(activation),
            [nameof(NodeOptions.Tail)] = parsed.GetValue(tail)?.ToString(),
            [nameof(NodeOptions.Watchdog)] = parsed.GetValue(watchdog),
            [nameof(NodeOptions.Sleep)] = parsed.GetValue(sleep),
            [nameof(NodeOptions.HoldLimitSeconds)] = parsed.GetValue(holdLimit)?.ToString(System.Globalization.CultureInfo.InvariantCulture),
        };
        return given.Where(pair => pair.Value is not null).ToDictionary();
    }

    static NodeOptions Checked(NodeOptions options)
    {
        Normalize(options);
        if (string.IsNullOrEmpty(options.Lun))
        {
            throw Refusal.Invalid("which domain? Give --domain (or --lun), SPM__DOMAIN, or \"domain\" in the configuration: a LUN, or the directory of a domain on files.");
        }
        if (options.HostId is < 0 or > 239)
        {
            throw Refusal.Invalid($"host id {options.HostId} is refused: 1 to 239 are for nodes, 240 to 249 for offline verbs. Leave --host-id out, and the node takes a free one.");
        }
        if (options.HoldLimitSeconds is not (>= 0 and <= 110))
        {
            throw Refusal.Invalid($"a hold limit of {options.HoldLimitSeconds} s is refused: give 0 to 110, 20 is usual. Guests with SATA or IDE disks stand still when a write waits for 30 s, and after 120 s any guest takes its disk for dead.");
        }
        if (options.Activation is not ("nbd" or "dm" or "auto"))
        {
            throw Refusal.Invalid($"'{options.Activation}' is no way to activate volumes: give --activation nbd, dm or auto.");
        }
        if (options.Tail && options.Activation == "nbd")
        {
            throw Refusal.Invalid("--tail is for volumes that the kernel maps: give --activation dm with it. With nbd writes behind the end always wait.");
        }
        if (options.Watchdog is not ("none" or "wdmd") && !Path.IsPathFullyQualified(options.Watchdog))
        {
            throw Refusal.Invalid($"'{options.Watchdog}' is no watchdog: give --watchdog none, wdmd, or the full path of a device such as /dev/watchdog.");
        }
        if (options.Loopback is not ("owner" or "open"))
        {
            throw Refusal.Invalid($"'{options.Loopback}' does not say who may ask over loopback: give --loopback owner or open.");
        }
        if (options.TlsCertificate is null != options.TlsKey is null)
        {
            throw Refusal.Invalid("a certificate and its key go together: give --tls-certificate and --tls-key, or neither.");
        }
        if (options.Messages is not ("akka" or "http"))
        {
            throw Refusal.Invalid($"'{options.Messages}' is no way for hosts to ask each other: give --messages akka or http.");
        }
        if (options.MessagesPort is < 0 or > 65535)
        {
            throw Refusal.Invalid($"{options.MessagesPort} is no port: give --messages-port 0 to 65535; 0 lets the kernel choose.");
        }
        if (options.Sleep is not (null or "logind" or "none"))
        {
            throw Refusal.Invalid($"'{options.Sleep}' does not tell of sleep: give --sleep logind or none.");
        }
        // A number alone would be an address: 7400 is 0.0.28.232.
        if (!System.Net.IPEndPoint.TryParse(options.Listen, out var endpoint) || int.TryParse(options.Listen, out _))
        {
            throw Refusal.Invalid($"'{options.Listen}' is not ADDRESS:PORT, for example 127.0.0.1:7400.");
        }
        if (options.AdvertiseUrl is { } told
            && !(Uri.TryCreate(told, UriKind.Absolute, out var address) && address.Scheme is "http" or "https"))
        {
            throw Refusal.Invalid($"'{told}' is not an address other hosts can use: http://HOST:PORT is expected. Correct --advertise.");
        }
        if (options.AdvertiseUrl is null && (endpoint.Address.Equals(System.Net.IPAddress.Any) || endpoint.Address.Equals(System.Net.IPAddress.IPv6Any)))
        {
            throw Refusal.Invalid($"{options.Listen} is every address of this machine; say with --advertise which one other hosts use: {string.Join(" or ", ThisHost.Addresses().Select(own => $"--advertise http://{new System.Net.IPEndPoint(own, endpoint.Port)}").DefaultIfEmpty($"--advertise http://NAME:{endpoint.Port}"))}.");
        }
        // R30: part of the name under which the host id is held; the same directory must not have two names.
        options.State = Path.GetFullPath(options.State);
        options.Name = string.IsNullOrWhiteSpace(options.Name) ? Environment.MachineName : options.Name.Trim();
        // Before a host id is taken: nothing removes a host from the pool's list.
        return HostRecord.NameProblem(options.Name) is { } problem ? throw Refusal.Invalid($"{problem}. Give another --name.") : options;
    }

    /// <summary>Letter case and surrounding blanks mean nothing in a keyword.</summary>
    static void Normalize(NodeOptions options)
    {
        static string Keyword(string word) => word.Trim().ToLowerInvariant();
        options.Activation = Keyword(options.Activation);
        options.Loopback = Keyword(options.Loopback);
        options.Messages = Keyword(options.Messages);
        options.Sleep = options.Sleep is null ? null : Keyword(options.Sleep);
        options.Watchdog = options.Watchdog.Contains('/') ? options.Watchdog.Trim() : Keyword(options.Watchdog);
        options.Listen = options.Listen.Trim();
    }
}
