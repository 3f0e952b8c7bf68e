using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.VolumeOps;
using OvirtSpm.Workflows.Disks;
using static OvirtSpm.SpmNode.Cli.DiskCall;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm disk …</c>: the life cycle of a disk, whether its guest runs or not.</summary>
static class DiskVerbs
{
    static readonly Argument<string> disk = new("disk") { Description = "name or UUID, as shown by 'spm disk list'" };
    static readonly Argument<string> name = new("name") { Description = "a name that no other disk has" };

    public static Command Create()
    {
        var files = TransferVerbs.Create().Concat([FullCommands.Create("volume backup"), FullCommands.Create("volume restore")])
            .ToDictionary(command => command.Name);
        Command Same(string verb) => files[verb].As(verb, $"volume {verb}");
        return new("disk", "Create, clone, resize, snapshot, back up and delete disks")
        {
            List(), Info(), New(), Clone(), Same("import"), Same("export"), Resize(), Rename(), Snapshot(),
            SnapshotVerbs.Revert().As("revert", "snapshot revert"), Same("backup"), Same("restore"),
            CompactVerb.Create(inNode: true).As("compact", "volume compact"), Move(), Protect(true), Protect(false),
            DiskDeleteVerb.Create(),
        };
    }

    public static Command Clone()
    {
        var source = new Argument<string>("disk") { Description = "the disk to copy, or DISK@SNAPSHOT" };
        return Define(new("clone", "Create an independent copy of a disk, running or not, or of a snapshot.") { source, name },
            async (parsed, call) =>
            {
                var (original, snapshot) = Split(parsed.GetValue(source)!);
                await NamesOnHost.RefuseTakenAsync(parsed.GetValue(name)!.Trim());
                await call.ChangeAsync("cloning", new CloneDiskRequest(parsed.GetValue(name)!, snapshot) { Disk = original }, Created);
            }).In(parsed => new DomainScope.OfVolumes([Split(parsed.GetValue(source)!).Disk]) { KeepsVolumes = true });
    }

    static string Created(VolumeReply top) =>
        $"created disk '{top.Alias}': {SizeText.Format(top.VirtualSizeBytes)}, {SizeText.Format(top.AllocatedBytes)} allocated";

    static Command List() => Define(new("list", "List each disk once, with its guest, host, size, used space and snapshots."),
        async (_, call) => DiskOutput.Print(await call.ReadAsync(disks => disks.ListAsync()), call.AsJson), writes: false)
        .In(DomainScope.All);

    static Command Info()
    {
        var print = VolumeVerbs.PathOption();
        return Define(new("info", "Show a disk with its snapshots and guests.") { disk, print }, async (parsed, call) =>
        {
            if (parsed.GetValue(print) is { } form)
            {
                await using var pool = call.Open();
                await AttachmentVerbs.PrintPathAsync(pool, parsed.GetValue(disk)!, form, call.AsJson);
                return;
            }
            DiskOutput.Print(await call.ReadAsync(disks => disks.GetAsync(parsed.GetValue(disk)!)), call.AsJson);
        }, writes: false).In(parsed =>
            new DomainScope.OfVolumes([parsed.GetValue(disk)!], OnlyReads: parsed.GetValue(print) is null) { KeepsVolumes = true });
    }

    /// <summary>Adds a value that can be given as the last argument or as an option, and returns its reader.</summary>
    static Func<ParseResult, string?> AddEither(Command command, string word, string description)
    {
        var argument = new Argument<string?>(word) { Description = description, Arity = ArgumentArity.ZeroOrOne };
        var option = new Option<string?>($"--{word}") { Description = $"the same as <{word}>" };
        command.Add(argument);
        command.Add(option);
        return parsed => (parsed.GetValue(argument), parsed.GetValue(option)) is ({ } first, { } second) && first != second
            ? throw Refusal.Invalid($"the {word} was given twice, as '{first}' and as '{second}'.")
            : parsed.GetValue(argument) ?? parsed.GetValue(option);
    }

    static Command New()
    {
        var template = new Option<string>("--template") { Description = "start with this template's content, and store only the changes" };
        var format = VolumeVerbs.FormatOption("--format");
        var command = new Command("create", "Create an empty disk, or one from a template.") { name, template, format };
        command.Add(IfAbsent.Option);
        var size = AddEither(command, "size", "the size that the guest sees, e.g. 20G; by default that of the template");
        return Define(command, async (parsed, call) =>
        {
            var (called, below) = (parsed.GetValue(name)!, DomainRoute.Current?.OriginVolume ?? parsed.GetValue(template));
            var bytes = size(parsed) is { } typed ? Sizes.Parse(typed)
                : below is null ? throw Refusal.Invalid("specify --template, or a size as in "
                    + $"'spm disk create {Shell.Word(called)} 20G'.") : 0;
            if (await IfAbsent.ReportPresentAsync(parsed, called, () => call.Open(), IfAbsent.IsDisk, call.AsJson))
            {
                return;
            }
            if (below is not null)
            {
                await using var pool = call.Open(writes: true);
                await TemplateVerbs.FetchIfElsewhereAsync(pool, below, call.AsJson, call.Stop);
            }
            try
            {
                var request = new CreateDiskRequest(called, bytes, parsed.GetValue(format)!, below);
                var top = RunningGuest.ResultOf(await call.RunAsync("creating", request));
                Output.PrintChange(call.AsJson, top, changed: true, PlainText.Line(Created(top)));
            }
            catch (Refusal taken) when (taken.Reason == UniqueNames.InUse && NamesOnHost.ChosenForUser is { } domain)
            {
                throw Refusal.Conflict($"a disk named '{called}' already exists in domain '{domain}'. Choose another name, or name "
                    + "another domain with --domain. Only 'spm volume create' allows a duplicate in one domain.").Because(taken.Reason);
            }
        }).In(parsed => new DomainScope.NewVolume(UniqueAlias: parsed.GetValue(name), Parent: parsed.GetValue(template)));
    }

    static Command Resize()
    {
        var command = new Command("resize", "Grow a disk. A running guest sees the new size at once.") { disk };
        var size = AddEither(command, "size", "the new size, e.g. 30G, or an increment, e.g. +10G");
        return Define(command, async (parsed, call) =>
        {
            var typed = parsed.GetValue(disk)!;
            var change = Sizes.ParseChange(size(parsed) ?? throw Refusal.Invalid("specify a size, as in "
                + $"'spm disk resize {Shell.Word(typed)} +10G'."));
            long? present = change.IsIncrement ? (await call.FindAsync(typed)).VirtualSizeBytes : null;
            await CommandContext.CheckGuestsAsync(call.Target.Url, typed);
            await call.ChangeAsync("resizing", new ResizeDiskRequest(change.From(present ?? 0), present) { Disk = typed },
                top => $"disk '{typed}' has {SizeText.Format(top.VirtualSizeBytes)}");
        }).ReportsChangeOf(ChangeReports.Volume(disk)).In(DomainScope.Of(disk));
    }

    static Command Rename() => Define(new("rename", "Rename a disk and its snapshots.") { disk, name }, async (parsed, call) =>
    {
        var top = await call.FindAsync(parsed.GetValue(disk)!);
        var wanted = await call.ReadAsync(disks => disks.CheckNameAsync(parsed.GetValue(name), top.Volume));
        await NamesOnHost.RefuseTakenAsync(wanted, top.Volume);
        var renamed = await call.AskAsync(new VolumeChange.Rename(wanted, Unique: true) { Volume = top.Volume });
        call.Print(renamed, $"renamed the disk to '{wanted}'");
    }).ReportsChangeOf(ChangeReports.Volume(disk)).In(DomainScope.Of(disk));

    static Command Snapshot()
    {
        var quiesce = LiveOptions.Quiesce();
        var command = new Command("snapshot", "Take a snapshot of a disk. 'spm snapshot' lists and deletes them.") { disk, quiesce };
        var called = AddEither(command, "name", "snapshot name; the date and time in UTC by default");
        return Define(command, (parsed, call) =>
            SnapshotVerbs.TakeAsync(call, [parsed.GetValue(disk)!], called(parsed), parsed.GetValue(quiesce)!)).In(DomainScope.Of(disk));
    }

    static Command Move()
    {
        var to = new Option<string>("--to-domain", "--to") { Description = "as shown by 'spm domain list'", Required = true };
        var (speed, url, json) = (LiveOptions.Speed(), CommonOptions.Url(), CommonOptions.Json());
        var drop = LiveOptions.Drop();
        var command = new Command("move", "Move a disk with its snapshots to another domain.") { disk, to, speed, drop, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            var request = new MoveDiskRequest(parsed.GetValue(to)!, LiveOptions.SpeedOf(parsed, speed), LiveOptions.DropOf(parsed, drop))
            {
                Disk = parsed.GetValue(disk)!,
            };
            await using var node = CommonOptions.NodeAt(parsed, url);
            var moved = RunningGuest.ResultOf(await DiskOutput.RunAsync("moving", parsed.GetValue(json), node, request, stop));
            Output.Print(parsed.GetValue(json), moved, PlainText.Line($"moved disk '{request.Disk}' to {request.To}"));
        });
        return command.In(parsed => new DomainScope.OfVolumes([parsed.GetValue(disk)!], Destination: parsed.GetValue(to)));
    }

    static Command Protect(bool isOn) => Define(
        isOn ? new("protect", "Refuse every request to delete, revert or replace a disk.") { disk }
            : new("unprotect", "Allow a disk to be deleted, reverted or replaced again.") { disk },
        (parsed, call) => call.ChangeAsync("saving", new ProtectDiskRequest(isOn) { Disk = parsed.GetValue(disk)! },
            top => $"disk '{top.Alias ?? top.Volume}' is {(isOn ? "" : "not ")}protected"))
        .ReportsChangeOf(ChangeReports.Volume(disk)).In(DomainScope.Of(disk));
}
