using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm volume …</c>: volume commands, run through a node or directly on the storage.</summary>
static class VolumeVerbs
{
    static readonly Option<string> lun = CommonOptions.Lun();
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<bool> json = CommonOptions.Json();
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<bool> wait = CommonOptions.Wait();
    static readonly Option<string> request = new("--request")
    {
        Description = "repeat the request with this id; requests are idempotent, and the command prints the outcome",
    };
    static readonly RequestIds ids = new(0, Guid.NewGuid());
    static readonly Argument<string> reference = new("volume") { Description = "UUID, unique UUID prefix, or alias" };

    public static Command Create()
    {
        var command = Verbs();
        foreach (var transfer in TransferVerbs.Create().Append(MoveVerb.Create()).Concat(BackupVerbs.Create()))
        {
            command.Add(transfer);
        }
        return command;
    }

    static Command Verbs() => new("volume", "Volumes, the layers that disks consist of; 'spm disk' has the everyday commands")
    {
        CreateVolume(),
        DiskVerbs.Clone().As("clone", "disk clone"),
        Verb("list", "List the volumes of a domain.", [], writes: false, async (pool, parsed) =>
            VolumeOutput.Print(await pool.AskAsync(new ListVolumesRequest()), parsed.GetValue(json))).In(DomainScope.All),
        Info(),
        Extend(),
        Verb("delete", "Delete a volume that no host uses.", [reference], writes: true, Request, async (pool, parsed, id) =>
        {
            var (zero, discards) = (parsed.GetValue(wipe), parsed.GetValue(discard));
            var snapshots = parsed.GetValue(json) ? [] : await SnapshotVerbs.BelowAsync(pool, parsed.GetValue(reference)!);
            var asked = new DeleteVolumeRequest(parsed.GetValue(reference)!, id, zero, discards, parsed.GetValue(withSnapshots));
            var deleted = await WithRetryHint(id, () => TerminalProgress.RunAsync(
                "emptying", parsed.GetValue(json) || parsed.Location(lun) is not null || !(zero || discards),
                progress => pool.AskAsync(asked, progress)));
            Print(parsed, deleted, $"deleted {Typed(parsed, deleted.Volume)}, {SizeText.Format(deleted.FreedBytes)} freed");
            await SnapshotVerbs.ReportKeptAsync(pool, snapshots, asked.WithSnapshots);
            foreach (var device in deleted.NotDiscarded ?? [])
            {
                await Console.Error.WriteLineAsync($"spm: {device} does not support discard: the space is free in the pool, but the storage still keeps it allocated");
            }
        }, request, wipe, discard, withSnapshots).In(DomainScope.Of(reference)),
        ActivationVerbs.Activate(),
        ActivationVerbs.Check(),
        ActivationVerbs.HandOver(),
        ActivationVerbs.Deactivate(),
        AttachmentVerbs.Attach(),
        AttachmentVerbs.Detach(),
        Change("reduce", "Release the space beyond the last used cluster of a thin volume.", [], _ => new VolumeChange.Reduce(),
            volume =>
                $"{DisplayName(volume)} has {SizeText.Format(volume.AllocatedBytes)} of at most {SizeText.Format(volume.MaximumBytes)}"),
        CompactVerb.Create(),
        Resize(),
        Change("template", "Turn a volume into a template. It becomes permanently read-only.", [], _ => new VolumeChange.MakeTemplate(),
            volume => $"{DisplayName(volume)} is a template; 'spm disk create NAME --template {Shell.Word(volume.Volume)}' "
                + "creates a disk from it"),
        Change("rename", "Change the alias of a volume.", [newAlias], parsed => new VolumeChange.Rename(parsed.GetValue(newAlias)!),
            volume => $"renamed {volume.Volume} to '{volume.Alias}'"),
        Change("merge", "Merge a volume into its parent and delete it.", [], parsed => new VolumeChange.Merge { Request = Request(parsed) },
            volume => volume.State == "merged" ? $"{volume.Volume} is merged" : $"merged into {DisplayName(volume)}", MergeVerbs.Options),
        Change("collapse", "Merge a volume and its parents into the base of the chain. "
            + "A volume created with --now receives a full copy of its template.",
            [], parsed => new VolumeChange.Collapse { Request = Request(parsed) },
            volume => volume.Parent is not null ? $"{DisplayName(volume)} no longer depends on its template"
                : $"collapsed into {DisplayName(volume)}", MergeVerbs.Options),
        Set(),
    };

    internal static readonly Option<bool> wipe = new("--wipe")
    {
        Description = "zero the volume first, so that the next owner of the space cannot read the old content",
    };
    internal static readonly Option<bool> discard = new("--discard")
    {
        Description = "discard the volume's blocks, so that a thin LUN can reclaim the space",
    };
    static readonly Option<bool> withSnapshots = new("--with-snapshots")
    {
        Description = "also delete the volumes below it, except templates and volumes that another volume depends on",
    };
    static readonly Argument<string> newSize = new("size") { Description = "virtual size, e.g. 20G, or an increment, e.g. +5G" };
    static readonly Option<int?> generation = new("--generation")
    {
        Description = "refuse the change unless the volume has this generation; the change increments it",
    };
    static readonly Argument<string> newAlias = new("alias") { Description = "the new alias" };

    static Command Change(string name, string what, Argument[] more, Func<ParseResult, VolumeChange> read,
        Func<VolumeReply, string> describe, params Option[] options) =>
        Verb(name, what, [reference, .. more], writes: true, parsed => read(parsed) with { ExpectedGeneration = parsed.GetValue(generation) }, async (pool, parsed, change, stop) =>
        {
            change = change with { Volume = parsed.GetValue(reference)! };
            var volume = await (change.IsMerge ? MergeVerbs.RunAsync(pool, parsed, change, parsed.GetValue(json), stop) : pool.AskAsync(change));
            Print(parsed, volume, describe(volume));
            VolumeOutput.WarnOfNamesakes(volume);
        }, [generation, .. options]).In(DomainScope.Of(reference));

    internal static Option<string> PathOption() => new Option<string>("--print")
    {
        Description = "libvirt-path: the disk's permanent path for libvirt; virt-install: that path with the options for --disk",
    }.AcceptOnlyFromAmong("libvirt-path", "virt-install");

    static Command Info()
    {
        var print = PathOption();
        return Verb("info", "Show the details of a volume.", [reference], writes: false, parsed => parsed.GetValue(print),
            async (pool, parsed, form) =>
            {
                if (form is not null)
                {
                    await AttachmentVerbs.PrintPathAsync(pool, parsed.GetValue(reference)!, form, parsed.GetValue(json));
                    return;
                }
                VolumeOutput.PrintOne(await pool.AskAsync(new GetVolumeRequest(parsed.GetValue(reference)!)), parsed.GetValue(json));
            }, print).In(parsed => new DomainScope.OfVolumes([parsed.GetValue(reference)!], OnlyReads: parsed.GetValue(print) is null)
            {
                KeepsVolumes = true,
            });
    }

    static Command Resize() => Verb(
        "resize", "Increase the virtual size of a thin volume.",
            [reference, newSize], writes: true, parsed => Sizes.ParseChange(parsed.GetValue(newSize)!), async (pool, parsed, size, stop) =>
        {
            var (volume, bytes) = await ResolveSizeAsync(pool, parsed, size, now => now.VirtualSizeBytes);
            var expected = parsed.GetValue(generation);
            var changed = RunningGuest.ResultOf(await CommandContext.RunAsync("resize", parsed.GetValue(json), stop, context =>
                new DiskRunner(context, pool).ChangeAsync(volume, null, new GuestWork.Resize(bytes, expected),
                    () => new VolumeChange.Resize(bytes) { ExpectedGeneration = expected })));
            Print(parsed, changed, $"the virtual size of {DisplayName(changed)} is {SizeText.Format(changed.VirtualSizeBytes)}");
        }, generation).In(DomainScope.Of(reference));

    /// <summary>Resolves an increment to an absolute size. Requests carry absolute sizes so that they can safely be repeated.</summary>
    static async Task<(string Volume, long Bytes)> ResolveSizeAsync(
        IStoragePool pool, ParseResult parsed, SizeChange size, Func<VolumeReply, long> present)
    {
        var volume = parsed.GetValue(reference)!;
        if (!size.IsIncrement)
        {
            return (volume, size.Bytes);
        }
        var now = await pool.AskAsync(new GetVolumeRequest(volume));
        return (now.Volume, size.From(present(now)));
    }

    static Command Set()
    {
        var description = new Option<string>("--description")
        {
            Description = "the complete description, as oVirt stores it; 'spm volume rename' changes only the alias",
        };
        var legality = new Option<string>("--legality") { Description = "legal, or illegal: the volume cannot be activated" };
        legality.AcceptOnlyFromAmong("legal", "illegal");
        var reset = new Option<string?>("--reset")
        {
            Description = "on or off; on: each activation starts from the newest template of that name and discards earlier writes "
                + "(domains on local storage)",
        };
        reset.AcceptOnlyFromAmong("on", "off");
        var next = new Option<bool>("--next-generation")
        {
            Description = "increment the generation, so that requests that specify the old one are refused",
        };
        return Verb("set", "Change a volume's description, legality or generation.", [reference], writes: true,
            parsed => new VolumeChange.Set(parsed.GetValue(description), parsed.GetValue(legality), parsed.GetValue(next),
                parsed.GetValue(reset) is { } mode ? mode == "on" : null) { ExpectedGeneration = parsed.GetValue(generation) },
            async (pool, parsed, change) =>
            {
                var volume = await pool.AskAsync(change with { Volume = parsed.GetValue(reference)! });
                Print(parsed, volume, volume.Resets == true ? $"{DisplayName(volume)} is reset on each activation"
                    : $"{DisplayName(volume)} is {volume.Legality}, generation {volume.Generation}");
            }, description, legality, next, reset, generation).In(DomainScope.Of(reference));
    }

    const int MaxCount = 1000;

    static readonly Option<bool> whole = new("--preallocate")
    {
        Description = "allocate all space now, so that the disk cannot run out of it; raw volumes on a LUN are always preallocated",
    };

    static Command CreateVolume()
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
                parsed.GetValue(uuid) ?? Guid.NewGuid().ToString(), null, parsed.GetValue(size) is { } bytes ? Sizes.Parse(bytes) : 0, shape,
                parsed.GetValue(alias) ?? parsed.GetValue(name), parsed.GetValue(noZero), Request(parsed), Parent: below, Source: source,
                Preallocate: parsed.GetValue(whole), Adopt: file, Now: parsed.GetValue(now), Unique: parsed.GetValue(unique),
                Flat: parsed.GetValue(flat)),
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
            if (asked.Flat && created.Flat != true)
            {
                throw await EarlierSpm.RefusalAsync(pool, $"has no flat volumes and created {created.Volume} as an ordinary one");
            }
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
        }, count, size, format, alias, unique, flat, uuid, noZero, whole, parent, now, from, adopt, request).In(parsed =>
            new DomainScope.NewVolume(parsed.GetValue(uuid), Parent: parsed.GetValue(parent), Source: parsed.GetValue(from))
            {
                UniqueAlias = parsed.GetValue(unique) ? parsed.GetValue(alias) ?? parsed.GetValue(name) : null,
                IsRepeated = parsed.GetValue(request) is not null, IsOneOfMany = parsed.GetValue(count) is not null,
                IsForHome = parsed.GetValue(adopt) is not null || parsed.GetValue(format) == "tree",
            });
    }

    static CreateVolumeRequest Numbered(CreateVolumeRequest request, string? name, int? number) => name is null || number is null ? request : request with { Alias = $"{name}{number}" };

    static Command Extend()
    {
        var size = new Argument<string>("size")
        {
            Description = "minimum size, e.g. 2G, or an increment, e.g. +1G: the allocation of a cow volume, "
                + "or the virtual size of a raw one",
        };
        return Verb("extend", "Allocate more space to a volume.", [reference, size], writes: true, parsed =>
        {
            var wanted = Sizes.ParseChange(parsed.GetValue(size)!);
            return !wanted.IsIncrement || parsed.GetValue(request) is null ? wanted
                : throw Refusal.Invalid($"--request repeats a request, but '{parsed.GetValue(size)}' would be added a second time. Specify "
                    + "the absolute target size.");
        }, async (pool, parsed, wanted) =>
        {
            var (volume, bytes) =
                await ResolveSizeAsync(pool, parsed, wanted, now => now.Format == "raw" ? now.VirtualSizeBytes : now.AllocatedBytes);
            var id = Request(parsed);
            var reply = await WithRetryHint(wanted.IsIncrement ? $"{id} with the size {bytes}" : id,
                () => pool.AskAsync(new ExtendVolumeRequest(bytes, null, null, null, id) { Volume = volume }));
            Print(parsed, reply, $"{Typed(parsed, reply.Volume)} has {SizeText.Format(reply.AllocatedBytes)} of at most "
                + $"{SizeText.Format(reply.MaximumBytes)}{(reply.AllocatedBytes < bytes ? "; it grows on demand" : "")}");
        }, request).In(DomainScope.Of(reference));
    }

    /// <returns>An option that accepts <c>cow</c>, its synonym <c>qcow2</c>, and <c>raw</c>.</returns>
    /// <param name="more">Additional accepted values.</param>
    internal static Option<string> FormatOption(string name, params string[] more) => new Option<string>(name)
    {
        Description = "cow or qcow2: thin; raw: preallocated on a LUN, sparse in a directory" + (more is [] ? "" : "; tree: an empty root file system for a container, on btrfs"),
        DefaultValueFactory = _ => "cow",
        CustomParser = result => result.Tokens[0].Value is "qcow2" ? "cow" : result.Tokens[0].Value,
    }.AcceptOnlyFromAmong(["cow", "qcow2", "raw", .. more]);

    static string Request(ParseResult parsed) => parsed.GetValue(request) ?? ids.Next();

    /// <summary>R24: if a request's outcome is unknown, adds its id to the error so that the user can repeat it safely.</summary>
    static async Task<T> WithRetryHint<T>(string id, Func<Task<T>> ask)
    {
        try
        {
            return await ask();
        }
        catch (Refusal unsure) when (unsure.Code is RefusalCode.OutcomeUnknown or RefusalCode.Unavailable)
        {
            throw new Refusal(unsure.Code,
                $"{unsure.Message} To retry safely, repeat the command with "
                + $"{(DomainRoute.Current?.Chosen is { } domain ? $"--domain {domain.Name} " : "")}--request {id}; nothing is done twice.");
        }
    }

    static Command Verb(string name, string what, Argument[] arguments, bool writes, Func<IStoragePool, ParseResult, Task> act) =>
        Verb(name, what, arguments, writes, _ => true, (pool, parsed, _) => act(pool, parsed));

    static Command Verb<T>(
        string name, string what, Argument[] arguments, bool writes, Func<ParseResult, T> read, Func<IStoragePool, ParseResult, T, Task> act, params Option[] more) =>
        Verb(name, what, arguments, writes, read, (pool, parsed, asked, _) => act(pool, parsed, asked), more);

    /// <param name="read">Parses the arguments. It runs first, so that mistakes are reported before the storage is opened.</param>
    static Command Verb<T>(
        string name, string what, Argument[] arguments, bool writes, Func<ParseResult, T> read, Func<IStoragePool, ParseResult, T, CancellationToken, Task> act, params Option[] more)
    {
        var command = new Command(name, what);
        foreach (var argument in arguments)
        {
            command.Add(argument);
        }
        foreach (var option in more)
        {
            command.Add(option);
        }
        command.Add(lun);
        command.Add(url);
        command.Add(sectorSize);
        command.Add(json);
        if (writes)
        {
            command.Add(wait);
        }
        command.SetAction(async (parsed, stop) =>
        {
            var target = CommonOptions.Target(parsed, lun, url);
            var asked = read(parsed);
            await using var pool = StorageKinds.OpenPool(parsed, target, sectorSize, writes ? wait : null);
            await act(pool, parsed, asked, stop);
        });
        return command;
    }

    /// <summary>Names a volume in a message, by alias and UUID.</summary>
    static string DisplayName(VolumeReply volume) => volume.Alias is { } alias ? $"'{alias}' ({volume.Volume})" : volume.Volume;

    /// <summary>Like <see cref="DisplayName"/>, for replies without an alias: uses the name that the user typed.</summary>
    static string Typed(ParseResult parsed, string volume) => parsed.GetValue(reference) is { } typed && !volume.StartsWith(typed, StringComparison.OrdinalIgnoreCase) ? $"'{typed}' ({volume})" : volume;

    static void Print<T>(ParseResult parsed, T reply, string sentence) => Output.Print(parsed.GetValue(json), reply, sentence);
}
