using System.CommandLine;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.Setup;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.VolumeOps.Live;
using OvirtSpm.Workflows.Backups;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm volume backup</c> and <c>restore</c>.</summary>
static class BackupVerbs
{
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
        Description = $"with --auto: start a new chain after this many backups; default {BackupRequest.DefaultChainLength}",
    };
    static readonly Option<string[]> exclude = new("--exclude")
    {
        Description = "with --all: skip the disks or guests with this name; accepts * and ?, and can be repeated",
    };
    static readonly Option<bool> newDirectory = new("--new-directory")
    {
        Description = "accept a directory that was replaced or emptied since the last backup",
    };
    static readonly Option<bool> existing = new("--existing")
    {
        Description = "fail if the directory does not exist, instead of creating it",
    };
    static readonly Option<bool> skipVerify = new("--skip-verify")
    {
        Description = "do not read the earlier backups that an increment is based on",
    };

    static readonly Option<bool> compress = new("--compress") { Description = "compress the backup's clusters with zstd" };
    static readonly Option<string> speed = new("--speed") { Description = "maximum rate per second at which a disk is read, e.g. 100M" };

    public static Command Backup()
    {
        var disks = new Argument<string[]>("disk")
        {
            Description = "UUID, unique UUID prefix, or alias; one or more",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var to = new Option<string>("--to")
        {
            Description = "write the backup to DIRECTORY/CHECKPOINT on this machine, wherever the guest runs",
        };
        var serve = new Option<bool>("--serve")
        {
            Description = "export the backup over NBD instead, until 'spm task finish' or 'spm task cancel'",
        };
        var checkpoint = new Option<string>("--checkpoint") { Description = "checkpoint name; the date and time in UTC by default" };
        var since = new Option<string>("--since") { Description = "back up only the changes since this checkpoint" };
        var socket = new Option<string>("--socket") { Description = "socket of QEMU's NBD server, if another program has started it" };
        var (guest, quiesce, on) = (LiveOptions.Guest(), LiveOptions.Quiesce(), CommonOptions.On());
        guest.Description = "all disks in the pool that this guest writes to; a libvirt guest may be stopped";
        var command = new Command("backup", "Take a point-in-time backup, full or incremental, of disks or guests.")
        {
            disks, guest, all, exclude, to, newDirectory, existing, auto, keep, fullEvery, skipVerify, serve, checkpoint, since, quiesce,
            socket, compress, speed, on, url, json,
        };
        command.SetAction(async (parsed, stop) =>
        {
            var work = new GuestWork.Backup(SnapshotList.Checked(parsed.GetValue(checkpoint) ?? SnapshotVerbs.DefaultName(), "checkpoint"),
                parsed.GetValue(since), parsed.GetValue(quiesce)!, Socket: parsed.GetValue(socket))
            {
                Disks = parsed.GetValue(disks) ?? [], Guest = parsed.GetValue(guest),
            };
            var request = new BackupRequest(parsed.GetValue(to) ?? "", work)
            {
                IsAutomatic = parsed.GetValue(auto),
                Keep = parsed.GetValue(keep),
                FullEvery = parsed.GetValue(fullEvery) ?? BackupRequest.DefaultChainLength,
                Excluded = [.. (parsed.GetValue(exclude) ?? []).Select(pattern => pattern.Trim())],
                On = parsed.GetValue(on),
                IsNewDirectory = parsed.GetValue(newDirectory),
                NeedsDirectory = parsed.GetValue(existing),
                VerifiesChains = !parsed.GetValue(skipVerify),
                Writer = WriterOf(parsed),
            };
            Validate(parsed, request, parsed.GetValue(serve));
            if (!parsed.GetValue(serve))
            {
                return await WriteAsync(parsed, request, stop);
            }
            await ServeAsync(parsed, work, request.On, stop);
            return 0;
        });
        return command.In(parsed =>
        {
            if (parsed.GetResult(disks)?.Tokens is [_, ..])
            {
                return DomainScope.OfSource(disks)(parsed);
            }
            return parsed.GetValue(serve) ? DomainScope.Of(disks, guest)(parsed) : DomainScope.Deferred;
        });
    }

    static void Validate(ParseResult parsed, BackupRequest request, bool serves)
    {
        static void Require(bool isValid, string otherwise)
        {
            if (!isValid)
            {
                throw Refusal.Invalid(otherwise);
            }
        }

        var (isAll, namesGuest, hasDirectory) = (parsed.GetValue(all), request.Work.Guest is not null, request.Directory != "");
        Require(request.Excluded is [] || isAll, "--exclude needs --all.");
        Require(request.Writer == new BackupWriter() || !serves,
            "--compress and --speed need --to; with --serve, the client copies the data.");
        if (!request.IsAutomatic)
        {
            Require(!isAll && request.Keep is null && parsed.GetValue(fullEvery) is null, "--all, --keep and --full-every need --auto.");
            Require(hasDirectory != serves && (request.NamesDisks || namesGuest),
                "specify disks or --guest, and either --to DIRECTORY or --serve.");
            return;
        }
        Require(hasDirectory && !serves && request.Work.Since is null,
            "--auto needs --to, and cannot be combined with --serve or --since.");
        Require(!isAll || request.On is null, "--all backs up the guests of this host, so it cannot be combined with --on.");
        Require(new[] { isAll, request.NamesDisks, namesGuest }.Count(given => given) == 1, "specify either disks, --guest or --all.");
        Require(request is { Keep: null or >= 1, FullEvery: >= 1 }, "--keep and --full-every must be at least 1.");
    }

    static BackupWriter WriterOf(ParseResult parsed) =>
        LiveOptions.SpeedOf(parsed, speed) is (0 or >= BackupWriter.LowestRate) and var rate
            ? new(parsed.GetValue(compress), rate) : throw Refusal.Invalid("--speed must be at least 64K. Add a unit, as in 100M.");

    static WorkflowContext ContextOf(ParseResult parsed, CancellationToken stop) =>
        CommandContext.Create(parsed.GetValue(json), stop) with { HasLibvirt = LibvirtSetup.HasHook };

    static async Task ServeAsync(ParseResult parsed, GuestWork.Backup work, string? on, CancellationToken stop)
    {
        var context = ContextOf(parsed, stop);
        var task = await RunningGuest.ChooseAsync(context, CommonOptions.UrlOf(parsed, url), work,
            live: running => running.FollowAsync(null, stop, isEnough: now => now.Guest?.Exports is not null),
            stopped: _ => throw Refusal.Conflict($"no watched guest runs on '{work.Disks![0]}', and --serve needs its QEMU. Use --to. "
                + "If its guest is running, check 'spm status' and try again."),
            on);
        if (work.Guest is not null && context.Domains.All.Count > 1)
        {
            context.Note($"only one domain's disks are served. If guest '{work.Guest}' has others, such as local ones, use --to for them.");
        }
        if (parsed.GetValue(json))
        {
            Output.WriteJson(task);
            return;
        }
        Output.WriteTable(["DISK", "URI", "CHANGES"], task.Guest!.Exports!.Select(one => new[] { one.Alias ?? one.Volume, $"nbd+unix:///{one.Volume}?socket={one.Socket}", one.Context ?? "" }));
        Console.Out.WriteLine($"When the client has read everything, run: spm task finish {task.Task}");
    }

    static async Task<int> WriteAsync(ParseResult parsed, BackupRequest request, CancellationToken stop)
    {
        var (asJson, route) = (parsed.GetValue(json), DomainRoute.Current);
        var coversHost = route is { IsProvisional: true };
        var nodes = coversHost ? route!.All : [new DomainNode(route?.Chosen?.Name ?? "", CommonOptions.UrlOf(parsed, url))];
        var context = ContextOf(parsed, stop);
        // If this process is stopped or killed from here on, the node reports the run as failed.
        await new BackupMetric(context).AnnounceAsync(nodes, request);
        var run = new BackupRun(context, request)
        {
            CoversHost = coversHost,
            Report = request.IsAutomatic ? line => (asJson ? Console.Error : Console.Out).WriteLine(PlainText.Line(line)) : null,
        };
        var (host, written, failures) = await run.RunAsync(nodes);
        if (request.IsAutomatic && (asJson || (written, failures) is ([], [])))
        {
            Output.Print(asJson, written, $"host '{host}' has no guests to back up");
        }
        if (!request.IsAutomatic && written is not [])
        {
            PrintManual(written, asJson);
        }
        if (failures is [])
        {
            return 0;
        }
        var code = failures[0] is Refusal first ? $"{first.Code}" : Failures.Stopped;
        var message = string.Join('\n', failures.Select(failure => failure.Message).Distinct());
        return Failures.Report(message, code, (failures[0] as Refusal)?.Reason, (failures[0] as Refusal)?.Host);
    }

    static void PrintManual(IReadOnlyList<BackupReply> written, bool asJson)
    {
        if (asJson)
        {
            Output.WriteJson(written);
            return;
        }
        Output.WriteTable(["CHECKPOINT", "SINCE", "READ", "FILE"],
            written.Select(one => new[] { one.Checkpoint, one.Since ?? "–", SizeText.Format(one.ReadBytes), one.File }));
    }

    public static Command Restore()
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
            var context = ContextOf(parsed, stop).WithHostDomains();
            async Task<RestoreTarget?> ReadChosenAsync()
            {
                var (path, address) = CommonOptions.Target(parsed, lun, url);
                var place = path is null ? null : StorageKinds.Find(path, parsed.GetValue(sectorSize));
                return DomainRoute.Current is { IsProvisional: true } ? null
                    : await RestoreTarget.ReadAsync(context, place, address, parsed.GetValue(wait));
            }

            var areNamed = true;
            if (places is [var root] && Directory.Exists(root)
                && !BackupManifest.FilesIn(root, "*.qcow2").Any(file => File.Exists(BackupManifest.PathOf(file))))
            {
                var catalog = new BackupCatalog(root, PlainFile.OpenImage);
                if (moment is null)
                {
                    catalog.BrokenLinks.ForEach(link => context.Warn(link.Description));
                }
                areNamed = false;
                var origins = BackupOrigins.Of(context, ReadChosenAsync);
                var namesakes = new Namesakes(context, ReadChosenAsync);
                places = [.. await BackupSet.ChainInAsync(catalog, which, moment, origins, DateTimeOffset.UtcNow, namesakes)];
                which = null;
                await Console.Error.WriteLineAsync(PlainText.Line($"spm: restoring {places[^1]}"));
            }
            else if (moment is not null)
            {
                throw Refusal.Invalid("--checkpoint needs one existing backup directory, as it was given to 'spm volume backup --to'.");
            }
            var (opened, newest) = await BackupSet.OpenAsync(places, which, PlainFile.OpenImage, stop, areNamed);
            using var content = opened;
            var target = await ReadChosenAsync();
            var source = new ImageSource(newest.File, DiskFormat.Raw, content, content.SizeBytes);
            var format = parsed.GetResult(become) is { Implicit: false } ? parsed.GetValue(become) : null;
            var volume = await new DiskRestore(context, newest.Manifest, source, parsed.GetValue(alias), format)
            {
                Selected = parsed.GetValue(disk)?.Trim(),
                UpdatesLibvirt = DomainRoute.Current is not null || target?.Url is { } node && ThisHost.IsHere(node),
            }.RunAsync(target, parsed.GetValue(inPlace));
            VolumeOutput.PrintResult("restored", volume, parsed.GetValue(json));
            VolumeOutput.WarnOfNamesakes(volume);
        });
        return command.In(DomainScope.Deferred);
    }
}
