using System.CommandLine;
using OvirtSpm.BlockDomain;
using OvirtSpm.BlockPool;
using OvirtSpm.Contracts;
using OvirtSpm.FilePool;
using OvirtSpm.LocalPool;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.SpmNode.Linux;
using OvirtSpm.SpmNode.Linux.Btrfs;
using OvirtSpm.SpmNode.Linux.Thin;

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
        Description = "block: a volume group on a LUN; file: files in a directory, local or on NFS 4; "
            + "btrfs: local storage, for many guests from one template; thin: local storage, as LVM thin volumes",
        DefaultValueFactory = _ => "block",
    }.AcceptOnlyFromAmong("block", "file", "btrfs", "thin");
    static readonly Option<bool> oneHost = new("--one-host")
    {
        Description = "with --kind file: only one host will ever use the directory, so its locks need not work across hosts",
    };
    static readonly Option<int> ioTimeout = new("--io-timeout")
    {
        Description = "I/O timeout in seconds; all lease timeouts are derived from it",
        DefaultValueFactory = _ => 10,
    };
    static readonly Option<int> watchdog = new("--watchdog-timeout")
    {
        Description = "seconds within which the watchdog resets a hung host; 0 for no watchdog (unsafe); a file domain needs none",
        DefaultValueFactory = _ => 60,
    };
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
            domain, kind, oneHost, others, ioTimeout, watchdog, extent, description, wipe, wait, uuid, sectorSize, homes, json,
        };
        command.SetAction(parsed => SpmCommand.GuardAsync(async () =>
        {
            var where = parsed.GetValue(domain)!;
            DomainVerbs.Print(parsed, parsed.GetValue(kind) switch { "file" => await InDirectoryAsync(parsed, where), "btrfs" => await OnBtrfsAsync(parsed, where), "thin" => await OnThinAsync(parsed, where), _ => await OnLunAsync(parsed, where) });
            return 0;
        }));
        return command;
    }

    static async Task<DomainReply> OnLunAsync(ParseResult parsed, string where)
    {
        if (Directory.Exists(where))
        {
            throw Refusal.Conflict($"{where} is a directory. 'spm domain create --kind file --domain {where}' creates a file domain there; "
                + "without --kind file the command needs an empty LUN.");
        }
        if (parsed.GetValue(oneHost))
        {
            throw Refusal.Unsupported(
                "--one-host applies only to file domains: on a LUN, leases coordinate the hosts, and any host may join. Omit it.");
        }
        var options = new DomainOptions(
            parsed.GetValue(uuid) ?? Guid.NewGuid(), parsed.GetValue(description)!, parsed.GetValue(ioTimeout), parsed.GetValue(watchdog),
            Sizes.Parse(parsed.GetValue(extent)!), parsed.GetValue(wipe), parsed.GetValue(wait))
        {
            Others = [.. parsed.GetValue(others)!.Select(LunAccess.PathOf)],
        };
        using var device = LunAccess.OpenLun(where, readOnly: false, parsed.GetValue(sectorSize), devices: options.Others);
        var made = await LunAccess.Creator(device).CreateAsync(options);
        if (options.WatchdogTimeoutSeconds == 0)
        {
            await Console.Error.WriteLineAsync(
                "spm: warning: without a watchdog (--watchdog-timeout 0) a hung host is not reset. When it resumes, a write that it had "
                + "already queued can reach the LUN late.");
        }
        return await DomainDescription.DescribeAsync(await DomainView.ReadAsync(made, made.Group));
    }

    static async Task<DomainReply> InDirectoryAsync(ParseResult parsed, string where)
    {
        foreach (var (option, instead) in ((Option, string)[])[
            (others, "grow the file system when it is full"), (extent, "files grow on demand"), (wipe,
                "remove an existing domain with 'spm domain remove'")])
        {
            if (IsGiven(parsed, option))
            {
                throw Refusal.Unsupported($"{option.Name} does not apply to a file domain: {instead}. Omit the option.");
            }
        }
        if (!Directory.Exists(where))
        {
            throw Refusal.Invalid(File.Exists(where) || where.StartsWith("wwid:", StringComparison.Ordinal)
                ? $"{where} is not a directory. Omit --kind file to create a domain on a LUN."
                : $"the directory {where} does not exist. Create it (mkdir), or mount the share that belongs there.");
        }
        var mount = ShareMount.Of(where);
        if (!parsed.GetValue(oneHost) && mount.WhyNotShared() is { } why)
        {
            throw Refusal.Unsupported($"{where}: {why}: two hosts could write to the same disk. Mount it with NFS 4 and without 'nolock'. "
                + "If only this host will ever use it, specify --one-host.");
        }
        var type = mount.TypeFor(parsed.GetValue(oneHost));
        var path = await LunAccess.CreateInDirectoryAsync(where, new FileDomainOptions(
            parsed.GetValue(uuid) ?? Guid.NewGuid(), parsed.GetValue(description)!, parsed.GetValue(ioTimeout), IsGiven(parsed, watchdog) ? parsed.GetValue(watchdog) : 0,
            parsed.GetValue(sectorSize) ?? DirectSectors.Of(where), type, type == "LOCALFS" ? Path.GetFullPath(where) : mount.Source));
        await using var made = LunAccess.OpenReader(path);
        return await made.AskAsync(new GetDomainRequest());
    }

    static async Task<DomainReply> OnBtrfsAsync(ParseResult parsed, string where)
    {
        RefuseShared(parsed, ioTimeout, watchdog, extent, oneHost);
        if (parsed.GetValue(others)! is { Length: > 1 })
        {
            throw Refusal.Unsupported("specify exactly one --device; 'btrfs device add' adds more to the file system.");
        }
        var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(where));
        var later = await BtrfsDomain.CreateAsync(path, new BtrfsDomain.Options(
            parsed.GetValue(uuid) ?? Guid.NewGuid(), StoreSettings.Default with { Description = parsed.GetValue(description) is { Length: > 0 } text ? text : null, Homes = parsed.GetValue(homes) },
            parsed.GetValue(others)!.FirstOrDefault(), parsed.GetValue(wipe)));
        if (later is not null)
        {
            await Console.Error.WriteLineAsync($"spm: {later}");
        }
        await using var made = LunAccess.OpenReader(path);
        return await made.AskAsync(new GetDomainRequest());
    }

    static async Task<DomainReply> OnThinAsync(ParseResult parsed, string where)
    {
        RefuseShared(parsed, ioTimeout, watchdog, extent, oneHost, sectorSize, homes);
        if (!where.StartsWith(DomainPlace.VolumeGroup, StringComparison.Ordinal))
        {
            throw Refusal.Invalid($"--kind thin creates a volume group: specify its name, as in --domain vg:fast --device {where}.");
        }
        if (parsed.GetValue(others)! is not [var device])
        {
            throw Refusal.Invalid("specify exactly one --device, which becomes the volume group "
                + $"{where[DomainPlace.VolumeGroup.Length..]}; 'vgextend' adds more. To create a domain in an existing group, run 'spm "
                + $"domain adopt --domain {where}'.");
        }
        await ThinDomain.CreateAsync(where[DomainPlace.VolumeGroup.Length..], new ThinDomain.Options(
            parsed.GetValue(uuid) ?? Guid.NewGuid(), StoreSettings.Default with { Description = parsed.GetValue(description) is { Length: > 0 } text ? text : null }, device, parsed.GetValue(wipe)));
        await using var made = LunAccess.OpenReader(where);
        return await made.AskAsync(new GetDomainRequest());
    }

    static void RefuseShared(ParseResult parsed, params Option[] options)
    {
        if (options.FirstOrDefault(option => IsGiven(parsed, option)) is { } given)
        {
            throw Refusal.Unsupported($"{given.Name} does not apply to a domain of --kind {parsed.GetValue(kind)}, "
                + "which is local to this host. Omit the option.");
        }
    }

    static bool IsGiven(ParseResult parsed, Option option) => parsed.GetResult(option) is { Implicit: false };
}
