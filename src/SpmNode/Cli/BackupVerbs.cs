using System.CommandLine;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.VolumeOps.Live;
using OvirtSpm.Workflows.Backups;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm volume backup</c> and <c>restore</c>.</summary>
static class BackupVerbs
{
    const int DefaultChainLength = 7;

    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<bool> json = CommonOptions.Json();
    static readonly Option<bool> auto = new("--auto")
    {
        Description = "for each disk, take an incremental backup where possible and a full one otherwise",
    };
    static readonly Option<bool> all = new("--all") { Description = "with --auto: all guests of this host, running or stopped" };
    static readonly Option<int?> keep = new("--keep")
    {
        Description = "with --auto: delete the chains that a disk's newest N backups do not need; by default nothing is deleted",
    };
    static readonly Option<int?> fullEvery = new("--full-every")
    {
        Description = $"with --auto: start a new chain after this many backups; default {DefaultChainLength}",
    };
    static readonly Option<string[]> exclude = new("--exclude")
    {
        Description = "with --all: skip the disks or guests with this name; accepts * and ?, and can be repeated",
    };
    static readonly Option<bool> newDirectory = new("--new-directory")
    {
        Description = "accept a directory that was replaced or emptied since the last backup",
    };
    static readonly Option<bool> skipVerify = new("--skip-verify")
    {
        Description = "do not read the earlier backups that an increment is based on",
    };

    static readonly Option<bool> compress = new("--compress") { Description = "compress the backup's clusters with zstd" };
    static readonly Option<string> speed = new("--speed") { Description = "maximum rate per second at which a disk is read, e.g. 100M" };

    public static IEnumerable<Command> Create() => [Backup(), Restore()];

    static Command Backup()
    {
        var disks = new Argument<string[]>("disk")
        {
            Description = "UUID, unique UUID prefix, or alias; one or more",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var to = new Option<string>("--to")
        {
            Description = "write the backup to DIRECTORY/CHECKPOINT; run the command on the guest's host",
        };
        var serve = new Option<bool>("--serve")
        {
            Description = "export the backup over NBD instead, until 'spm task finish' or 'spm task cancel'",
        };
        var checkpoint = new Option<string>("--checkpoint") { Description = "checkpoint name; the date and time in UTC by default" };
        var since = new Option<string>("--since") { Description = "back up only the changes since this checkpoint" };
        var socket = new Option<string>("--socket") { Description = "socket of QEMU's NBD server, if another program has started it" };
        var (guest, quiesce, on) = (LiveOptions.Guest(), LiveOptions.Quiesce(), CommonOptions.On());
        var command = new Command("backup", "Take a point-in-time backup, full or incremental, of disks or guests.")
        {
            disks, guest, all, exclude, to, newDirectory, auto, keep, fullEvery, skipVerify, serve, checkpoint, since, quiesce, socket,
            compress, speed, on, url, json,
        };
        command.SetAction(async (parsed, stop) =>
        {
            var work = new GuestWork.Backup(SnapshotList.Checked(parsed.GetValue(checkpoint) ?? SnapshotVerbs.DefaultName(), "checkpoint"),
                parsed.GetValue(since), parsed.GetValue(quiesce)!, Socket: parsed.GetValue(socket))
            {
                Disks = parsed.GetValue(disks) ?? [], Guest = parsed.GetValue(guest),
            };
            if (parsed.GetValue(exclude) is [_, ..] && !parsed.GetValue(all))
            {
                throw Refusal.Invalid("--exclude needs --all.");
            }
            if (WriterOf(parsed) != new BackupWriter() && parsed.GetValue(serve))
            {
                throw Refusal.Invalid("--compress and --speed need --to; with --serve, the client copies the data.");
            }
            if (parsed.GetValue(auto))
            {
                var conflicts = parsed.GetValue(serve) || (work.Since ?? parsed.GetValue(on)) is not null;
                return await (parsed.GetValue(to) is { Length: > 0 } folder && !conflicts
                    ? AutoAsync(parsed, work, folder, stop)
                    : throw Refusal.Invalid("--auto needs --to, and cannot be combined with --serve, --since or --on."));
            }
            if (parsed.GetValue(all) || (parsed.GetValue(keep) ?? parsed.GetValue(fullEvery)) is not null)
            {
                throw Refusal.Invalid("--all, --keep and --full-every need --auto.");
            }
            var hasOneTarget = string.IsNullOrEmpty(parsed.GetValue(to)) == parsed.GetValue(serve);
            if (!hasOneTarget || work is { Disks: [], Guest: null })
            {
                throw Refusal.Invalid("specify disks or --guest, and either --to DIRECTORY or --serve.");
            }
            await (parsed.GetValue(serve) ? ServeAsync(parsed, work, parsed.GetValue(on), stop) : WriteAsync(parsed, work, parsed.GetValue(to)!, parsed.GetValue(on), stop));
            return 0;
        });
        return command.In(parsed =>
            parsed.GetValue(all) ? new DomainScope.Sequential(IncludesLocal: true) : DomainScope.Of(disks, guest)(parsed));
    }

    static BackupWriter WriterOf(ParseResult parsed) =>
        LiveOptions.SpeedOf(parsed, speed) is (0 or >= BackupWriter.LowestRate) and var rate
            ? new(parsed.GetValue(compress), rate) : throw Refusal.Invalid("--speed must be at least 64K. Add a unit, as in 100M.");

    static async Task<int> AutoAsync(ParseResult parsed, GuestWork.Backup work, string directory, CancellationToken stop)
    {
        var (kept, length) = (parsed.GetValue(keep), parsed.GetValue(fullEvery) ?? DefaultChainLength);
        var namesNothing = work is { Disks: [], Guest: null };
        var namesBoth = work is { Disks: not [], Guest: not null };
        if (parsed.GetValue(all) != namesNothing || namesBoth)
        {
            throw Refusal.Invalid("specify either disks, --guest or --all.");
        }
        if (kept < 1 || length < 1)
        {
            throw Refusal.Invalid("--keep and --full-every must be at least 1.");
        }
        var asJson = parsed.GetValue(json);
        var result = await new AutoBackup(ContextOf(parsed, stop), CommonOptions.UrlOf(parsed, url), directory, kept, length)
        {
            Excluded = [.. (parsed.GetValue(exclude) ?? []).Select(pattern => pattern.Trim())],
            IsNewDirectory = parsed.GetValue(newDirectory), VerifiesChains = !parsed.GetValue(skipVerify), Writer = WriterOf(parsed),
            Report = line => (asJson ? Console.Error : Console.Out).WriteLine(PlainText.Line(line)),
        }.RunAsync(work);
        if (asJson || result.IsIdle)
        {
            Output.Print(asJson, result.Written, $"host '{result.Host}' has no guests to back up");
        }
        if (result.Failures is [])
        {
            return 0;
        }
        var messages = result.Failures.Select(failure => failure.Message).Distinct();
        return Failures.Report(string.Join('\n', messages), $"{result.Failures[0].Code}");
    }

    static WorkflowContext ContextOf(ParseResult parsed, CancellationToken stop) =>
        CommandContext.Create(parsed.GetValue(json), stop) with { HasLibvirt = LibvirtSetup.HasHook };

    static async Task ServeAsync(ParseResult parsed, GuestWork.Backup work, string? on, CancellationToken stop)
    {
        var task = await RunningGuest.ChooseAsync(ContextOf(parsed, stop), CommonOptions.UrlOf(parsed, url), work,
            live: running => running.FollowAsync(null, stop, isEnough: now => now.Guest?.Exports is not null),
            stopped: _ => throw Refusal.Conflict($"no watched guest runs on '{work.Disks![0]}', and --serve needs its QEMU. Use --to."), on);
        if (parsed.GetValue(json))
        {
            Output.WriteJson(task);
            return;
        }
        Output.WriteTable(["DISK", "URI", "CHANGES"], task.Guest!.Exports!.Select(one => new[] { one.Alias ?? one.Volume, $"nbd+unix:///{one.Volume}?socket={one.Socket}", one.Context ?? "" }));
        Console.Out.WriteLine($"When the client has read everything, run: spm task finish {task.Task}");
    }

    static async Task WriteAsync(ParseResult parsed, GuestWork.Backup work, string directory, string? on, CancellationToken stop)
    {
        await using var node = TokenClient.OfUser(CommonOptions.UrlOf(parsed, url));
        await BackupDirectory.PrepareAsync(node, directory, marks: false, parsed.GetValue(newDirectory));
        using var folder = new BackupFolder(ContextOf(parsed, stop), directory, work)
            { VerifiesChains = !parsed.GetValue(skipVerify), Writer = WriterOf(parsed) };
        var files = await TerminalProgress.RunAsync("backup", parsed.GetValue(json), progress => folder.FillAsync(CommonOptions.UrlOf(parsed, url), on, progress, stop));
        if (parsed.GetValue(json))
        {
            Output.WriteJson(files);
            return;
        }
        Output.WriteTable(["CHECKPOINT", "SINCE", "READ", "FILE"], files.Select(one => new[] { one.Checkpoint, one.Since ?? "–", SizeText.Format(one.ReadBytes), one.File }));
    }

    static Command Restore()
    {
        var backups = new Argument<string[]>("backup")
        {
            Description = "the backup DIRECTORY; or DIRECTORY/CHECKPOINT of a full backup, then of each increment in order",
            Arity = ArgumentArity.OneOrMore,
        };
        var checkpoint = new Option<string>("--checkpoint") { Description = "checkpoint to restore; the newest by default" };
        var disk = new Option<string>("--disk") { Description = "disk to restore, if the backup contains several" };
        var alias = new Option<string>("--alias", "--name")
        {
            Description = "alias of the new volume; with --in-place, the disk to replace",
        };
        var inPlace = new Option<bool>("--in-place") { Description = "replace the content of the stopped disk, and keep the previous one" };
        var (become, lun, sectorSize, wait) = (VolumeVerbs.FormatOption("--as"), CommonOptions.Lun(), CommonOptions.SectorSize(), CommonOptions.Wait());
        var command = new Command("restore", "Restore a disk from a backup on this host.")
            { backups, disk, checkpoint, alias, inPlace, become, lun, url, sectorSize, wait, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (places, which, moment) = (parsed.GetValue(backups)!, parsed.GetValue(disk)?.Trim(), parsed.GetValue(checkpoint)?.Trim());
            if (places is [var root] && Directory.Exists(root)
                && !BackupManifest.FilesIn(root, "*.qcow2").Any(file => File.Exists(BackupManifest.PathOf(file))))
            {
                (places, which) = ([.. BackupSet.ChainIn(root, which, moment, PlainFile.OpenImage)], null);
                await Console.Error.WriteLineAsync(PlainText.Line($"spm: restoring {places[^1]}"));
            }
            else if (moment is not null)
            {
                throw Refusal.Invalid("--checkpoint needs one existing backup directory, as it was given to 'spm volume backup --to'.");
            }
            var (opened, newest) = await BackupSet.OpenAsync(places, which, PlainFile.OpenImage, stop);
            using var content = opened;
            var (path, address) = CommonOptions.Target(parsed, lun, url);
            var place = path is null ? null : StorageKinds.Find(path, parsed.GetValue(sectorSize));
            var context = ContextOf(parsed, stop).WithHostDomains();
            var target = DomainRoute.Current is { IsProvisional: true } ? null
                : await RestoreTarget.ReadAsync(context, place, address, parsed.GetValue(wait));
            var source = new ImageSource(newest.File, DiskFormat.Raw, content, content.SizeBytes);
            var format = parsed.GetResult(become) is { Implicit: false } ? parsed.GetValue(become) : null;
            var volume = await new DiskRestore(context, newest.Manifest, source, parsed.GetValue(alias), format)
            {
                UpdatesLibvirt = DomainRoute.Current is not null,
            }.RunAsync(target, parsed.GetValue(inPlace));
            VolumeOutput.PrintOne(volume, parsed.GetValue(json));
            VolumeOutput.WarnOfNamesakes(volume);
        });
        return command.In(DomainScope.Deferred);
    }
}
