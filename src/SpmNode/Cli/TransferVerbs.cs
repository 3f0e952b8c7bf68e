using System.CommandLine;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux;
using OvirtSpm.Node.Offline;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.Workflows.Backups;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Imports;

using static OvirtSpm.Workflows.Imports.StagedImage;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm volume import|export|measure</c>: copies disks into and out of a pool.</summary>
static class TransferVerbs
{
    static readonly Option<string> lun = CommonOptions.Lun();
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<bool> json = CommonOptions.Json();
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<bool> wait = CommonOptions.Wait();
    static readonly RequestIds ids = new(0, Guid.NewGuid());

    public static IEnumerable<Command> Create() => [Import(), Export(), Measure()];

    static Command Import()
    {
        var file = new Argument<string>("file")
        {
            Description = "a file, a block device or an http(s):// address; gzip, bzip2, xz, zstd, zip and tar files are unpacked",
        };
        var format = Format("the format of the unpacked file; it is never probed", required: true, "ova");
        var become = VolumeVerbs.FormatOption("--as");
        var size = new Option<string>("--size") { Description = "a virtual size larger than the file's; the rest reads as zeros" };
        var alias = new Option<string>("--alias", "--name") { Description = "alias of the volume" };
        var uuid = new Option<string>("--uuid")
        {
            Description = "the volume's UUID; repeating the command with the same UUID creates only one volume",
        };
        var command = new Command("import", "Create a volume from a disk image on this host or on the web.")
        {
            file, format, ImportOptions.Checksum, ImportOptions.Disk, become, size, alias, uuid, IfAbsent.Option,
            lun, url, sectorSize, wait, json,
        };
        command.SetAction(async (parsed, stop) =>
        {
            var path = parsed.GetValue(file)!;
            var request = new CreateVolumeRequest(
                parsed.GetValue(uuid) ?? Guid.NewGuid().ToString(), null, parsed.GetValue(size) is { } given ? Sizes.Parse(given) : 0, parsed.GetValue(become)!,
                parsed.GetValue(alias), false, ids.Next());
            var (domain, node) = CommonOptions.Target(parsed, lun, url);
            IStoragePool OpenReader() => StorageKinds.OpenPool(parsed, (domain, node), sectorSize);
            if (await IfAbsent.ReportPresentAsync(parsed, request.Alias, OpenReader, IfAbsent.IsDisk, parsed.GetValue(json)))
            {
                return;
            }
            // Only 'spm disk import' keeps names unique; the commands of 'spm volume' permit namesakes.
            if (request.Alias is { } name && Synonyms.OriginalOf(parsed.CommandResult.Command) is not null)
            {
                request = request with { Unique = true };
                await NamesOnHost.RefuseTakenAsync(name, request.Volume);
            }
            var context = CommandContext.Create(parsed.GetValue(json), stop);
            DiskCatalog.WarnOfSnapshotName(context, request.Alias);
            using var image = ImportOptions.Stage(context, parsed, path, parsed.GetValue(format)!, request.VirtualSizeBytes);
            var place = domain is null ? null : StorageKinds.Find(domain, parsed.GetValue(sectorSize));
            var volume = await new ImageImport(context, place, node, parsed.GetValue(wait)).RunAsync(image, request, stop);
            VolumeOutput.PrintResult("imported", volume, parsed.GetValue(json));
            VolumeOutput.WarnOfNamesakes(volume);
        });
        return command.ReportsChangeOf(ChangeReports.NewVolume(uuid))
            .In(parsed => new DomainScope.NewVolume(parsed.GetValue(uuid), IfAbsent.NameOf(parsed, parsed.GetValue(alias))));
    }

    static Command Export()
    {
        var reference = new Argument<string>("volume")
        {
            Description = "UUID, unique UUID prefix, or alias; its parents' content is included",
        };
        var file = new Argument<string>("file") { Description = "a new file" };
        var format = Format("the format of the file", required: true);
        var force = new Option<bool>("--force") { Description = "replace an existing file once the new one is complete" };
        var since = new Option<string>("--since")
        {
            Description = "on local storage: export only the differences from this earlier state of the disk (its template, or a volume "
                + "created from it); creates a qcow2",
        };
        var readOnly = new Option<bool>("--read-only")
        {
            Description = "with --domain: write nothing to the domain, which may be a snapshot of a LUN or share, or belong to oVirt",
        };
        var command = new Command("export", "Export the content of a volume to a new file on this host.")
            { reference, file, format, since, force, readOnly, lun, url, sectorSize, wait, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (volume, kind) = (parsed.GetValue(reference)!, Declared(parsed.GetValue(format)!));
            var former = parsed.GetValue(since);
            if (former is not null && kind != DiskFormat.Qcow2)
            {
                throw Refusal.Invalid("only a qcow2 can have a backing file: use --format qcow2 with --since.");
            }
            using var target = ExportTarget.At(parsed.GetValue(file)!, parsed.GetValue(force));
            var place = !parsed.GetValue(readOnly) ? null
                : former is null && parsed.Location(lun) is { } path ? StorageKinds.Find(path, parsed.GetValue(sectorSize))
                : throw Refusal.Invalid("--read-only needs --domain, and cannot be combined with --since.");
            await using (var pool = place is null ? Open(parsed) : null)
            {
                await TerminalProgress.RunAsync("exporting", parsed.GetValue(json), async progress =>
                {
                    await (pool is null ? place!.ExportAsync(new RescueExport(volume, target.Path, kind, progress), stop)
                        : former is null ? pool.ExportAsync(volume, target.Path, kind, progress, stop)
                        : pool.ExportSinceAsync(volume, former, target.Path, progress, stop));
                    return true;
                });
            }
            var reply = new ExportReply(volume, target.Publish(), ImageSource.Word(kind), former);
            Output.Print(parsed.GetValue(json), reply, former is null ? $"exported to {reply.File} as {reply.Format}"
                : $"{reply.File} contains the differences from {former}. To use a full export of that as its backing file: qemu-img rebase "
                    + $"-u -b FULL.qcow2 -F qcow2 {Shell.Word(reply.File)}");
            return 0;
        });
        return command.In(parsed => parsed.GetValue(readOnly) ? DomainScope.Storage : DomainScope.OfSource(reference)(parsed));
    }

    static Command Measure()
    {
        var reference = new Argument<string?>("volume")
        {
            Description = "UUID, unique UUID prefix, or alias",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var file = new Option<string?>("--file") { Description = "measure this disk image instead of a volume; needs --format" };
        var format = Format("the format of the file", required: false);
        var command = new Command("measure", "Show how much space a copy of a volume, or of a disk image, needs.") { reference, file, format, lun, url, sectorSize, wait, json };
        command.SetAction(async (parsed, stop) =>
        {
            var reply = (parsed.GetValue(reference), parsed.GetValue(file), parsed.GetValue(format)) switch
            {
                ({ } volume, null, null) => await VolumeAsync(parsed, volume, stop),
                (null, { } path, { } declared) => await FileAsync(path, Declared(declared), stop),
                _ => throw Refusal.Invalid("specify either a volume, or --file with its --format."),
            };
            if (parsed.GetValue(json))
            {
                Output.WriteJson(reply);
                return;
            }
            Output.WriteTable(["", ""],
            [
                ["disk", $"{SizeText.Format(reply.VirtualSizeBytes)} ({reply.VirtualSizeBytes} bytes)"],
                ["as one qcow2", $"{SizeText.Format(reply.ContentBytes)} ({reply.ContentBytes} bytes)"],
                ["cow volume", $"{SizeText.Format(reply.CowBytes)}, with room for the first writes; at most {SizeText.Format(reply.CowMaximumBytes)}"],
                ["cow, read-only", SizeText.Format(reply.CowInternalBytes)],
                ["raw volume", SizeText.Format(reply.RawBytes)],
            ]);
        });
        return command.In(DomainScope.Of(reference, onlyReads: true));
    }

    static async Task<MeasureReply> VolumeAsync(ParseResult parsed, string volume, CancellationToken stop)
    {
        await using var pool = StorageKinds.OpenPool(parsed, CommonOptions.Target(parsed, lun, url), sectorSize, wait);
        return await pool.AskAsync(new MeasureVolumeRequest(volume), stop: stop);
    }

    static async Task<MeasureReply> FileAsync(string path, DiskFormat format, CancellationToken stop)
    {
        using var source = await ImageSource.OpenAsync(path, format, ImageFile.Open(path));
        WarnOf(CommandContext.Create(), source);
        return await CommandPorts.MeasureAsync(source, stop);
    }

    static IFileTransfer Open(ParseResult parsed)
    {
        var (path, address) = CommonOptions.Target(parsed, lun, url);
        return path is not null
            ? StorageKinds.Find(path, parsed.GetValue(sectorSize)).OpenTransfer(parsed.GetValue(wait))
            : CommandPorts.OpenRemoteTransfer(TokenClient.OfUser, address!);
    }

    static Option<string> Format(string what, bool required, params string[] more)
    {
        var words = string.Join(", ", ["raw", "qcow2", .. more, "vhd (vpc) or vmdk"]);
        var format = new Option<string>("--format") { Description = $"{what}: {words}", Required = required };
        format.AcceptOnlyFromAmong(["raw", "qcow2", "vhd", "vpc", "vmdk", .. more]);
        return format;
    }
}
