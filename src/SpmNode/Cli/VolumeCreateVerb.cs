using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;
using static OvirtSpm.SpmNode.Cli.VolumeVerbs;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm volume create</c>.</summary>
static class VolumeCreateVerb
{
    const int MaxCount = 1000;

    static readonly Option<bool> whole = new("--preallocate")
    {
        Description = "allocate all space now, so that the disk cannot run out of it; raw volumes on a LUN are always preallocated",
    };

    public static Command Create()
    {
        var size = new Option<string>("--size")
        {
            Description = "virtual size, e.g. 8G (a bare number is bytes); with --parent or --from, defaults to the size of that volume",
        };
        var format = FormatOption("--format", "tree");
        var name = new Argument<string?>("name") { Description = "the same as --alias", Arity = ArgumentArity.ZeroOrOne };
        var alias = new Option<string>("--alias", "--name") { Description = "alias of the volume" };
        var uuid = new Option<string>("--uuid")
        {
            Description = "the volume's UUID; repeating the command with the same UUID creates only one volume",
        };
        var noZero = new Option<bool>("--no-zero")
        {
            Description = "for raw: do not zero the space first; the guest can read data left by earlier volumes",
        };
        var adopt = new Option<string>("--adopt")
        {
            Description = "for a file domain: move this file on the SPM's host into the domain unchanged, as a volume of the given "
                + "--format; it must be under a directory listed in /etc/spm/allowed-paths",
        };
        var parent = new Option<string>("--parent")
        {
            Description = "start with this volume's content, and store only the changes; on shared storage the parent becomes read-only, "
                + "so prefer 'spm disk snapshot' or 'spm disk clone' there",
        };
        var count = new Option<int?>("--count")
        {
            Description = "create this many volumes, with a number appended to the name: web1, web2 …",
        };
        var now = new Option<bool>("--now")
        {
            Description = "with a template as --parent: do not wait for the fetch; the volume reads missing data from the template's "
                + "source (domains of thin volumes)",
        };
        var flat = new Option<bool>("--flat") { Description = "never part of a chain; for managers that use internal qcow2 snapshots" };
        var unique = new Option<bool>("--unique") { Description = "refuse to create the volume if another volume has its alias" };
        var from = new Option<string>("--from") { Description = "start with a full copy of this volume" };
        return Verb("create", "Create an empty volume, one that is based on another, or a copy.", [name], writes: true, parsed =>
        {
            if (parsed.GetValue(name) is { } given && parsed.GetValue(alias) is { } other && given != other)
            {
                throw Refusal.Invalid($"two names were given, '{given}' and '{other}'. A volume has only one.");
            }
            var (below, source) = (parsed.GetValue(parent), parsed.GetValue(from));
            if (DomainRoute.Current?.OriginVolume is { } elsewhere)
            {
                (below, source) = below is null ? (below, elsewhere) : (elsewhere, source);
            }
            var (file, shape) = (parsed.GetValue(adopt), parsed.GetValue(format)!);
            if (file is not null)
            {
                SourceFile.CheckOptions(file, shape, isDeclared: parsed.GetResult(format) is { Implicit: false },
                    changesContent: (below ?? source) is not null || parsed.GetValue(whole), parsed.Location(lun));
            }
            if (parsed.GetValue(size) is null && below is null && source is null && file is null)
            {
                throw Refusal.Invalid("specify --size, or take the size from --parent, --from or --adopt.");
            }
            if (parsed.GetValue(count) is { } many && (many is < 1 or > MaxCount || parsed.GetValue(uuid) is not null || file is not null))
            {
                throw Refusal.Invalid(many is < 1 or > MaxCount ? $"--count {many}: 1 to {MaxCount} volumes can be created at once."
                    : "--count creates several volumes: omit --uuid and --adopt.");
            }
            return Numbered(new CreateVolumeRequest(
                parsed.GetValue(uuid) ?? Guid.NewGuid().ToString(), null, parsed.GetValue(size) is { } bytes ? Sizes.Parse(bytes) : 0,
                shape, parsed.GetValue(alias) ?? parsed.GetValue(name), parsed.GetValue(noZero), Request(parsed), Parent: below,
                Source: source, Preallocate: parsed.GetValue(whole), Adopt: file, Now: parsed.GetValue(now),
                Unique: parsed.GetValue(unique), Flat: parsed.GetValue(flat)),
                parsed.GetValue(alias) ?? parsed.GetValue(name), parsed.GetValue(count) is null ? null : 1);
        }, async (pool, parsed, asked, stop) =>
        {
            var asJson = parsed.GetValue(json);
            if (asked.Adopt is { } adopted)
            {
                await SourceFile.CheckAsync(adopted, isRaw: asked.Format == "raw", stop);
            }
            if (asked is { Parent: { } origin, Now: false })
            {
                await TemplateVerbs.FetchIfElsewhereAsync(pool, origin, asJson, stop);
            }
            var isOverlay = await ManualOverlay.IsRequestedAsync(pool, asked);
            var across = asked.Source is null ? null : DomainRoute.Current;
            var created = await WithRetryHint(asked.Request!, () => across is { Origin: { } here, Chosen: { } there }
                ? CommandContext.RunAsync("copying", asJson, stop, context => new DomainPair(context, here.Url, there.Url).CopyAsync(asked))
                : TerminalProgress.RunAsync(asked.Preallocate ? "preallocating" : "copying",
                    asJson || (asked.Source is null && !asked.Preallocate), progress => pool.AskAsync(asked, progress, stop)));
            if (isOverlay)
            {
                await Console.Error.WriteLineAsync(ManualOverlay.Note);
            }
            if (parsed.GetValue(count) is { } all)
            {
                var more = await VolumeBatch.CreateAsync(pool, all, stop, number => Numbered(
                    asked with { Request = ids.Next() }, parsed.GetValue(alias) ?? parsed.GetValue(name), number));
                VolumeOutput.Print([created, .. more], asJson);
                return;
            }
            Output.Print(
                asJson, created, PlainText.Line($"volume {created.Volume}{(created.Alias is { } named ? $" ('{named}')" : "")} created: "
                + $"{created.Format}, {SizeText.Format(created.VirtualSizeBytes)}, {SizeText.Format(created.AllocatedBytes)} allocated"));
            VolumeOutput.WarnOfNamesakes(created);
        }, count, size, format, alias, unique, flat, uuid, noZero, whole, parent, now, from, adopt, request)
        .ReportsChangeOf(ChangeReports.NewVolume(uuid)).In(parsed =>
            new DomainScope.NewVolume(parsed.GetValue(uuid), Parent: parsed.GetValue(parent), Source: parsed.GetValue(from))
            {
                UniqueAlias = parsed.GetValue(unique) ? parsed.GetValue(alias) ?? parsed.GetValue(name) : null,
                IsRepeated = parsed.GetValue(request) is not null, IsOneOfMany = parsed.GetValue(count) is not null,
                IsForHome = parsed.GetValue(adopt) is not null || parsed.GetValue(format) == "tree",
            });
    }

    static CreateVolumeRequest Numbered(CreateVolumeRequest request, string? name, int? number) =>
        name is null || number is null ? request : request with { Alias = $"{name}{number}" };
}
