using System.CommandLine;
using System.Text.Json;
using Microsoft.Extensions.Configuration;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Node.Setup;

namespace OvirtSpm.SpmNode.Settings;

/// <summary>
/// Reads a node's options from the settings file, the <c>SPM__…</c> environment variables and the command line, in increasing precedence.
/// </summary>
static class NodeSettings
{
    public const string DefaultFile = HostSettings.DefaultFile;

    static readonly Option<string?> lun = new("--lun", "--domain")
    {
        Description = "the domain: the shared LUN, or the directory of a file domain",
    };
    static readonly Option<string[]> devices = CommonOptions.Devices("the domain's other devices, and those that may be added to it");
    static readonly Option<int?> hostId = new("--host-id")
    {
        Description = "1 to 239, unique in the pool; by default the node picks a free one",
    };
    static readonly Option<string?> name = new("--name") { Description = "unique in the pool; the host name by default" };
    static readonly Option<string?> listen = new("--listen") { Description = "ADDRESS:PORT of the API; port 0 lets the kernel choose" };
    static readonly Option<bool?> insecureListen = new("--insecure-listen")
    {
        Description = "serve every client that can reach the --listen address, unencrypted and with full access",
    };
    static readonly Option<string?> loopback = new("--loopback")
    {
        Description = "who may use the API over loopback: owner (root and the node's own user) or open (every user of this host, unsafe)",
    };
    static readonly Option<string?> adminGroup = new("--admin-group")
    {
        Description = "a local group whose members may use the node's socket as operators",
    };
    static readonly Option<string?> guestGroup = new("--guest-group") { Description = "the group that QEMU runs as: its members may open the sockets of active volumes" };
    static readonly Option<string?> advertise = new("--advertise") { Description = "the URL advertised to other hosts" };
    static readonly Option<string?> tlsCertificate = new("--tls-certificate")
    {
        Description = "your own certificate (PEM) to present to remote clients; requires --tls-key",
    };
    static readonly Option<string?> tlsKey = new("--tls-key") { Description = "its private key (PEM)" };
    static readonly Option<string?> messages = new("--messages")
    {
        Description = "transport between hosts: akka (falls back to HTTP where messages do not arrive) or http",
    };
    static readonly Option<int?> messagesPort = new("--messages-port") { Description = "port for messages between hosts; 0 lets the kernel choose" };
    static readonly Option<string?> state = new("--state") { Description = "directory for persistent state" };
    static readonly Option<int?> sectorSize = new("--sector-size") { Description = "for a file: 512 or 4096" };
    static readonly Option<string?> activation = new("--activation")
    {
        Description = "nbd (this node serves volumes on sockets), dm (the kernel maps them, as with LVM) or auto (dm with --tail if the "
            + "host and LUN support it, otherwise nbd)",
    };
    static readonly Option<bool?> tail = new("--tail")
    {
        Description = "with dm: writes beyond the end of a volume also wait for space instead of pausing the guest",
    };
    static readonly Option<string?> watchdog = new("--watchdog") { Description = "none (unsafe), wdmd, pve, or the path of a device" };
    static readonly Option<string?> sleep = new("--sleep") { Description = "logind (hand over before this host suspends) or none" };
    static readonly Option<double?> holdLimit = new("--hold-limit")
    {
        Description = "seconds that a write beyond the end of its volume waits for space (20); "
            + "keep it below 30 for guests with SATA or IDE disks",
    };

    public static readonly Option<string?> LogLevel = new("--log-level")
    {
        Description = "debug, info (the default), warning or error; also per category, as in info,qmp=debug",
    };

    public static IReadOnlyList<Option> Options =>
    [
        lun, devices, hostId, name, listen, insecureListen, loopback, adminGroup, guestGroup, advertise, tlsCertificate, tlsKey, messages,
        messagesPort, state, sectorSize, activation, tail, watchdog, sleep, holdLimit, LogLevel,
    ];

    public static NodeOptions Read(ParseResult parsed, string? file)
    {
        var builder = new ConfigurationBuilder();
        try
        {
            builder.AddInMemoryCollection(SettingsFile.Read(Path.GetFullPath(file ?? DefaultFile), optional: file is null, text => Console.Error.WriteLine($"spm: {text}")));
            builder.AddEnvironmentVariables("SPM__");
            builder.AddInMemoryCollection(OtherNames());
            builder.AddInMemoryCollection(Given(parsed));
            var options = Bind(builder.Build());
            if (parsed.GetValue(devices) is { Length: > 0 } given)
            {
                // Replace the whole list. The configuration binder merges arrays by index, which would keep the file's remaining entries.
                options.Devices = given;
            }
            return Checked(options);
        }
        catch (Exception bad) when (bad is InvalidDataException or FormatException or FileNotFoundException or InvalidOperationException)
        {
            throw Refusal.Invalid($"the configuration cannot be read: {bad.Message}");
        }
    }

    /// <summary>Reads the settings of another process, so this process's environment is ignored.</summary>
    public static NodeOptions ReadFile(string file)
    {
        try
        {
            var settings = new ConfigurationBuilder().AddInMemoryCollection(SettingsFile.Read(file, optional: false, _ => { })).Build();
            return Checked(Bind(settings));
        }
        catch (Exception bad) when (bad is IOException or UnauthorizedAccessException or FormatException or InvalidOperationException)
        {
            throw Refusal.Invalid($"{file} cannot be read: {bad.Message}");
        }
    }

    /// <remarks>The generated binder skips an empty value, so an unset variable in a template would silently give the default.</remarks>
    static NodeOptions Bind(IConfiguration settings)
    {
        foreach (var setting in typeof(NodeOptions).GetProperties())
        {
            if (setting.PropertyType.IsPrimitive && settings[setting.Name] is "")
            {
                var key = JsonNamingPolicy.CamelCase.ConvertName(setting.Name);
                throw new FormatException($"'{key}' is empty. Give it a value, or omit it.");
            }
        }
        var options = new NodeOptions();
        settings.Bind(options);
        return options;
    }

    /// <summary>Accepts <c>SPM__DOMAIN</c> as an alias of <c>SPM__LUN</c>.</summary>
    static Dictionary<string, string?> OtherNames()
    {
        var environment = new ConfigurationBuilder().AddEnvironmentVariables("SPM__").Build();
        var (domain, lun) = (environment[SettingsFile.Domain], environment[nameof(NodeOptions.Lun)]);
        return string.IsNullOrEmpty(domain) ? []
            : string.IsNullOrEmpty(lun) || lun == domain ? new() { [nameof(NodeOptions.Lun)] = domain }
            : throw Refusal.Invalid(
                $"SPM__DOMAIN is '{domain}' and SPM__LUN is '{lun}', but they are two names for one setting. Set only one of them.");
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
            [nameof(NodeOptions.LogLevel)] = parsed.GetValue(LogLevel),
            [nameof(NodeOptions.HoldLimitSeconds)] = parsed.GetValue(holdLimit)?.ToString(System.Globalization.CultureInfo.InvariantCulture),
        };
        return given.Where(pair => pair.Value is not null).ToDictionary();
    }

    public static NodeOptions Checked(NodeOptions options)
    {
        Normalize(options);
        if (string.IsNullOrEmpty(options.Lun))
        {
            throw Refusal.Invalid("no domain specified. Set --domain, SPM__DOMAIN, or \"domain\" in the configuration to a LUN "
                + "or the directory of a file domain.");
        }
        if (options.HostId is < 0 or > 239)
        {
            throw Refusal.Invalid($"host id {options.HostId} is out of range: 1 to 239 are for nodes, 240 to 249 for offline commands. "
                + "Omit --host-id, and the node picks a free one.");
        }
        if (options.HoldLimitSeconds is not (>= 0 and <= 110))
        {
            throw Refusal.Invalid($"a hold limit of {options.HoldLimitSeconds} s is out of range: specify 0 to 110, typically 20. Guests "
                + "with SATA or IDE disks hang when a write waits for 30 s, and after 120 s any guest considers its disk failed.");
        }
        if (options.Activation is not ("nbd" or "dm" or "auto"))
        {
            throw Refusal.Invalid($"'{options.Activation}' is not an activation method: use --activation nbd, dm or auto.");
        }
        if (options.Tail && options.Activation == "nbd")
        {
            throw Refusal.Invalid("--tail applies only to volumes that the kernel maps: use it with --activation dm. With nbd, writes "
                + "beyond the end always wait.");
        }
        if (options.Watchdog is not ("none" or "wdmd" or "pve") && !Path.IsPathFullyQualified(options.Watchdog))
        {
            throw Refusal.Invalid(
                $"'{options.Watchdog}' is not a watchdog: use --watchdog none, wdmd, pve, or a full path such as /dev/watchdog.");
        }
        if (options.Loopback is not ("owner" or "open"))
        {
            throw Refusal.Invalid($"'{options.Loopback}' is not a loopback access mode: use --loopback owner or open.");
        }
        if (options.TlsCertificate is null != options.TlsKey is null)
        {
            throw Refusal.Invalid("a certificate requires its key: specify both --tls-certificate and --tls-key, or neither.");
        }
        if (options.Messages is not ("akka" or "http"))
        {
            throw Refusal.Invalid($"'{options.Messages}' is not a transport between hosts: use --messages akka or http.");
        }
        if (options.MessagesPort is < 0 or > 65535)
        {
            throw Refusal.Invalid($"{options.MessagesPort} is not a valid port: use --messages-port 0 to 65535; 0 lets the kernel choose.");
        }
        _ = LogLevels.Parse(options.LogLevel);
        if (options.Sleep is not (null or "logind" or "none"))
        {
            throw Refusal.Invalid($"'{options.Sleep}' is not a source of suspend notifications: use --sleep logind or none.");
        }
        // A bare number would parse as an IP address: 7400 is 0.0.28.232.
        if (!System.Net.IPEndPoint.TryParse(options.Listen, out var endpoint) || int.TryParse(options.Listen, out _))
        {
            throw Refusal.Invalid($"'{options.Listen}' is not ADDRESS:PORT, for example 127.0.0.1:7400.");
        }
        if (options.AdvertiseUrl is { } advertised
            && !(Uri.TryCreate(advertised, UriKind.Absolute, out var address) && address.Scheme is "http" or "https"))
        {
            throw Refusal.Invalid($"'{advertised}' is not an address other hosts can use: expected http://HOST:PORT. Correct --advertise.");
        }
        if (options.AdvertiseUrl is null && (endpoint.Address.Equals(System.Net.IPAddress.Any) || endpoint.Address.Equals(System.Net.IPAddress.IPv6Any)))
        {
            throw Refusal.Invalid($"{options.Listen} is a wildcard address; specify the address that other hosts use with --advertise: "
                + string.Join(" or ", ThisHost.Addresses()
                    .Select(own => $"--advertise http://{new System.Net.IPEndPoint(own, endpoint.Port)}")
                    .DefaultIfEmpty($"--advertise http://NAME:{endpoint.Port}")) + ".");
        }
        // R30: the state directory is part of the host id's lease name, so its path must be canonical.
        options.State = Path.GetFullPath(options.State);
        options.Name = string.IsNullOrWhiteSpace(options.Name) ? Environment.MachineName : options.Name.Trim();
        // Validate the name before joining: a host stays in the pool's list until an operator removes it.
        return HostRecord.NameProblem(options.Name) is { } problem ? throw Refusal.Invalid($"{problem}. Choose another --name.") : options;
    }

    /// <summary>Makes keyword settings insensitive to case and surrounding whitespace.</summary>
    static void Normalize(NodeOptions options)
    {
        static string Keyword(string word) => word.Trim().ToLowerInvariant();
        options.Activation = Keyword(options.Activation);
        options.Loopback = Keyword(options.Loopback);
        options.Messages = Keyword(options.Messages);
        options.Sleep = options.Sleep is null ? null : Keyword(options.Sleep);
        options.Watchdog = options.Watchdog.Contains('/') ? options.Watchdog.Trim() : Keyword(options.Watchdog);
        options.Listen = options.Listen.Trim();
        options.Uuid = options.Uuid is null ? null : Keyword(options.Uuid);
    }
}
