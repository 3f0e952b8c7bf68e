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
    static readonly Option<string> domain = new("--lun", "--domain") { Description = "where: a LUN (block device, a file that stands in for one, or wwid:NAME), a directory with --kind file or btrfs, or vg:NAME with --kind thin", Required = true };
    static readonly Option<string> kind = new Option<string>("--kind") { Description = "block: a volume group on a LUN; file: files in a directory, local or mounted from NFS 4; btrfs: this host's own disk, for many machines from one template; thin: this host's own disk, as LVM thin volumes", DefaultValueFactory = _ => "block" }.AcceptOnlyFromAmong("block", "file", "btrfs", "thin");
    static readonly Option<bool> oneHost = new("--one-host") { Description = "with --kind file: only one host will ever use the directory, so its locks need not count on others" };
    static readonly Option<int> ioTimeout = new("--io-timeout") { Description = "how long one I/O may take, in seconds; all timeouts of the leases follow from it", DefaultValueFactory = _ => 10 };
    static readonly Option<int> watchdog = new("--watchdog-timeout") { Description = "within how many seconds a watchdog resets a host that hangs; 0 without watchdogs (unsafe); a domain on files needs none", DefaultValueFactory = _ => 60 };
    static readonly Option<string> extent = new("--extent-size") { Description = "volumes grow in steps of this size; oVirt reads domains with 128M only", DefaultValueFactory = _ => "128M" };
    static readonly Option<string> description = new("--description") { Description = "a name for people", DefaultValueFactory = _ => "" };
    static readonly Option<bool> wipe = new("--wipe") { Description = "overwrite what is on the LUN" };
    static readonly Option<bool> wait = CommonOptions.WaitForDead();
    static readonly Option<Guid?> uuid = new("--uuid") { Description = "the domain's uuid; a random one unless given" };
    static readonly Option<string[]> others = new("--device") { Description = "one more LUN of the domain; repeat it for several", DefaultValueFactory = _ => [] };
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<string?> homes = new("--homes") { Description = "with --kind btrfs: a directory on a shared file system for what containers must not lose" };

    public static Command Create(Option<bool> json)
    {
        var command = new Command("create", "Make a storage domain on an empty LUN of at least 10 GiB, or in a directory.")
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
            throw Refusal.Conflict($"{where} is a directory. 'spm domain create --kind file --domain {where}' makes a domain on files there; without --kind file the command needs an empty LUN.");
        }
        if (parsed.GetValue(oneHost))
        {
            throw Refusal.Unsupported("--one-host is for domains on files: on a LUN the leases keep hosts apart, and any host may come. Leave it out.");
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
                "spm: warning: without a watchdog (--watchdog-timeout 0) nothing resets a host that hangs. When it goes on, a write that it had already queued can reach the LUN late.");
        }
        return await DomainDescription.DescribeAsync(await DomainView.ReadAsync(made, made.Group));
    }

    static async Task<DomainReply> InDirectoryAsync(ParseResult parsed, string where)
    {
        foreach (var (option, instead) in ((Option, string)[])[
            (others, "make the file system larger when it is full"), (extent, "files grow by themselves"), (wipe, "a domain that is there is removed with 'spm domain remove'")])
        {
            if (IsGiven(parsed, option))
            {
                throw Refusal.Unsupported($"a domain on files has no {option.Name}: {instead}. Leave the option out.");
            }
        }
        if (!Directory.Exists(where))
        {
            throw Refusal.Invalid(File.Exists(where) || where.StartsWith("wwid:", StringComparison.Ordinal)
                ? $"{where} is no directory. Leave --kind file out to make a domain on a LUN."
                : $"the directory {where} does not exist. Make it (mkdir), or mount the share that should be there.");
        }
        var mount = ShareMount.Of(where);
        if (!parsed.GetValue(oneHost) && mount.WhyNotShared() is { } why)
        {
            throw Refusal.Unsupported($"{where}: {why}: two hosts could write one disk. Mount it with NFS 4 and without 'nolock'. If only this host will ever use it, give --one-host.");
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
            throw Refusal.Unsupported("give one --device; 'btrfs device add' adds others to the file system.");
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
            throw Refusal.Invalid($"--kind thin makes a volume group: name it, as in --domain vg:fast --device {where}.");
        }
        if (parsed.GetValue(others)! is not [var device])
        {
            throw Refusal.Invalid($"give one --device, which becomes the volume group {where[DomainPlace.VolumeGroup.Length..]}; 'vgextend' adds others. A group that is there gets a domain by 'spm domain adopt --domain {where}'.");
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
            throw Refusal.Unsupported($"a domain of --kind {parsed.GetValue(kind)} has no {given.Name}: it belongs to this host alone. Leave the option out.");
        }
    }

    static bool IsGiven(ParseResult parsed, Option option) => parsed.GetResult(option) is { Implicit: false };
}
