using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm volume …</c>: volume commands, run through a node or directly on the storage.</summary>
static class VolumeVerbs
{
    internal static readonly Option<string> lun = CommonOptions.Lun();
    static readonly Option<string> url = CommonOptions.Url();
    internal static readonly Option<bool> json = CommonOptions.Json();
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<bool> wait = CommonOptions.Wait();
    internal static readonly Option<string> request = new("--request")
    {
        Description = "repeat the request with this id; requests are idempotent, and the command prints the outcome",
    };
    internal static readonly RequestIds ids = new(0, Guid.NewGuid());
    static readonly Argument<string> reference = new("volume") { Description = "UUID, unique UUID prefix, or alias" };

    public static Command Create()
    {
        var command = Verbs();
        string[] full = ["volume move", "volume backup", "volume restore"];
        foreach (var transfer in TransferVerbs.Create().Concat(full.Select(FullCommands.Create)))
        {
            command.Add(transfer);
        }
        return command;
    }

    static Command Verbs() => new("volume", "Volumes, the layers that disks consist of; 'spm disk' has the everyday commands")
    {
        VolumeCreateVerb.Create(),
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
        }, request, wipe, discard, withSnapshots).ReportsChangeOf(ChangeReports.Volume(reference)).In(DomainScope.Of(reference)),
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
        }, [generation, .. options])
        .ReportsChangeOf(name == "reduce" ? ChangeReports.Allocation(reference) : ChangeReports.Volume(reference))
        .In(DomainScope.Of(reference));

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
            await CommandContext.CheckGuestsAsync((pool as NodeClient)?.Address, volume);
            var changed = RunningGuest.ResultOf(await CommandContext.RunAsync("resize", parsed.GetValue(json), stop, context =>
                new DiskRunner(context, pool).ChangeAsync(volume, null, new GuestWork.Resize(bytes, expected),
                    () => new VolumeChange.Resize(bytes) { ExpectedGeneration = expected })));
            Print(parsed, changed, $"the virtual size of {DisplayName(changed)} is {SizeText.Format(changed.VirtualSizeBytes)}");
        }, generation).ReportsChangeOf(ChangeReports.Volume(reference)).In(DomainScope.Of(reference));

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
            }, description, legality, next, reset, generation).ReportsChangeOf(ChangeReports.Volume(reference))
            .In(DomainScope.Of(reference));
    }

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
        }, request).ReportsChangeOf(ChangeReports.Allocation(reference)).In(DomainScope.Of(reference));
    }

    /// <returns>An option that accepts <c>cow</c>, its synonym <c>qcow2</c>, and <c>raw</c>.</returns>
    /// <param name="more">Additional accepted values.</param>
    internal static Option<string> FormatOption(string name, params string[] more) => new Option<string>(name)
    {
        Description = "cow or qcow2: thin; raw: preallocated on a LUN, sparse in a directory" + (more is [] ? "" : "; tree: an empty root file system for a container, on btrfs"),
        DefaultValueFactory = _ => "cow",
        CustomParser = result => result.Tokens[0].Value is "qcow2" ? "cow" : result.Tokens[0].Value,
    }.AcceptOnlyFromAmong(["cow", "qcow2", "raw", .. more]);

    internal static string Request(ParseResult parsed) => parsed.GetValue(request) ?? ids.Next();

    /// <summary>R24: if a request's outcome is unknown, adds its id to the error so that the user can repeat it safely.</summary>
    internal static async Task<T> WithRetryHint<T>(string id, Func<Task<T>> ask)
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

    internal static Command Verb<T>(
        string name, string what, Argument[] arguments, bool writes, Func<ParseResult, T> read, Func<IStoragePool, ParseResult, T, Task> act, params Option[] more) =>
        Verb(name, what, arguments, writes, read, (pool, parsed, asked, _) => act(pool, parsed, asked), more);

    /// <param name="read">Parses the arguments. It runs first, so that mistakes are reported before the storage is opened.</param>
    internal static Command Verb<T>(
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
