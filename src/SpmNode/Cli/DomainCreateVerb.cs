using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm domain create</c>: on an empty LUN, or in a directory.</summary>
static class DomainCreateVerb
{
    static readonly Option<string> domain = new("--lun", "--domain")
    {
        Description = "location: a LUN (a block device, a file used as one, or wwid:NAME), a directory with --kind file or btrfs, "
            + "or vg:NAME with --kind thin",
        Required = true,
    };
    static readonly Option<string> kind = new Option<string>("--kind")
    {
        Description = string.Join("; ", StorageKinds.All.Select(one => $"{one.Name}: {one.Summary}")),
        DefaultValueFactory = _ => StorageKinds.All[0].Name,
    }.AcceptOnlyFromAmong([.. StorageKinds.All.Select(one => one.Name)]);

    static readonly Option<bool> oneHost = new("--one-host")
    {
        Description = "with --kind file: only one host will ever use the directory, so its locks need not work across hosts",
    };
    static readonly Option<int> ioTimeout = new("--io-timeout")
    {
        Description = "I/O timeout in seconds; all lease timeouts are derived from it. On NFS, the default is a tenth of the server's "
            + "lease time",
        DefaultValueFactory = _ => 10,
    };
    static readonly Option<int> watchdog = new("--watchdog-timeout")
    {
        Description = "seconds within which the watchdog resets a hung host; 0 for no watchdog (unsafe); a file domain needs none",
        DefaultValueFactory = _ => 60,
    };
    static readonly Option<string> takeover = CommonOptions.Takeover("proven");
    static readonly Option<string> extent = new("--extent-size")
    {
        Description = "volumes grow in steps of this size; oVirt supports only 128M",
        DefaultValueFactory = _ => "128M",
    };
    static readonly Option<string> description = new("--description")
    {
        Description = "human-readable name of the domain",
        DefaultValueFactory = _ => "",
    };
    static readonly Option<bool> wipe = new("--wipe") { Description = "overwrite existing data on the LUN" };
    static readonly Option<bool> wait = CommonOptions.WaitForDead();
    static readonly Option<Guid?> uuid = new("--uuid") { Description = "the domain's UUID; random by default" };
    static readonly Option<string[]> others = new("--device")
    {
        Description = "an additional LUN for the domain; may be repeated",
        DefaultValueFactory = _ => [],
    };
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<string?> homes = new("--homes")
    {
        Description = "with --kind btrfs: a directory on a shared file system for the containers' persistent data",
    };

    public static Command Create(Option<bool> json)
    {
        var command = new Command("create", "Create a storage domain on an empty LUN of at least 10 GiB, or in a directory.")
        {
            domain, kind, oneHost, others, ioTimeout, watchdog, takeover, extent, description, wipe, wait, uuid, sectorSize, homes, json,
        };
        command.SetAction(async parsed =>
        {
            var address = new DomainAddress(parsed.GetValue(domain)!, parsed.GetValue(sectorSize), parsed.GetValue(others));
            var wanted = new NewDomain(
                parsed.GetValue(uuid) ?? Guid.NewGuid(), parsed.GetValue(description)!, parsed.GetValue(ioTimeout),
                parsed.GetValue(watchdog), parsed.GetValue(extent)!, parsed.GetValue(wipe), parsed.GetValue(wait),
                parsed.GetValue(oneHost), parsed.GetValue(homes),
                command.Options.Where(option => parsed.GetResult(option) is { Implicit: false }).Select(option => option.Name).ToHashSet())
            {
                IsQuickTakeover = parsed.GetValue(takeover) == "quick",
            };
            if (wanted.IsQuickTakeover && parsed.GetValue(kind) != "block")
            {
                throw Refusal.Unsupported("quick takeover is available only for a domain on a LUN. Omit --takeover.");
            }
            var created = await StorageKinds.All.Single(one => one.Name == parsed.GetValue(kind)).CreateAsync(address, wanted);
            DomainVerbs.Print(parsed.GetValue(json), created);
        });
        return command.In(DomainScope.None);
    }
}
