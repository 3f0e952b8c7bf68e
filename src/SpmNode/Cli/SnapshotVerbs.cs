using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.GuestCommands;
using OvirtSpm.VolumeOps.Live;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm snapshot …</c>: these commands serve both running and stopped guests.</summary>
static class SnapshotVerbs
{
    static readonly Argument<string> disk = new("disk")
    {
        Description = "UUID, unique UUID prefix, or alias; omit it with --guest", Arity = ArgumentArity.ZeroOrOne,
    };
    static readonly Option<string> wholeGuest = new("--guest") { Description = "a whole registered guest, in place of a disk" };
    static readonly Option<string> requestId = WholeGuestCall.Request();
    static readonly Argument<string?> snapshot = new("snapshot")
    {
        Description = "as shown by 'spm snapshot list'; or write DISK@SNAPSHOT", Arity = ArgumentArity.ZeroOrOne,
    };

    public static Command Create() => new("snapshot",
        "Point-in-time snapshots of disks and of whole guests, running or not") { Take(), List(), Revert(), Delete() };

    /// <summary>The default name of a snapshot or checkpoint: the current UTC time.</summary>
    public static string DefaultName() => $"{DateTime.UtcNow:yyyyMMdd-HHmmss}";

    /// <returns>The volumes that 'snapshot create' left below a disk, newest first; empty if they cannot be listed.</returns>
    public static async Task<IReadOnlyList<SnapshotReply>> BelowAsync(IStoragePool pool, string volume)
    {
        try
        {
            var below = (await pool.AskAsync(new ListSnapshotsRequest(volume))).Snapshots;
            return below is [var newest, ..]
                && (await pool.AskAsync(new GetVolumeRequest(newest.Volume))).Part != VolumePart.NamedParent ? below : [];
        }
        catch (Refusal)
        {
            return [];
        }
    }

    /// <summary>Lists the snapshots that remain of a deleted disk.</summary>
    /// <param name="wereIncluded">Whether the request was to delete the snapshots too.</param>
    public static async Task ReportKeptAsync(IStoragePool pool, IReadOnlyList<SnapshotReply> snapshots, bool wereIncluded)
    {
        if (wereIncluded && snapshots is not [])
        {
            var left = (await pool.AskAsync(ListVolumesRequest.WithoutSizes)).Select(volume => volume.Volume).ToHashSet();
            snapshots = [.. snapshots.Where(one => left.Contains(one.Volume))];
        }
        if (snapshots is [var newest, ..])
        {
            var names = string.Join(", ", snapshots.Select(one => $"{one.Volume} ('{one.Name}')"));
            await Console.Error.WriteLineAsync(PlainText.Line($"spm: its snapshots are kept: {names}. "
                + $"'spm volume delete --with-snapshots {Shell.Word(newest.Volume)}' deletes those that no other volume depends on."));
        }
    }

    public static async Task TakeAsync(
        DiskCall call, string[] disks, string? name, string quiesce, string? guest = null, string? on = null, string? id = null)
    {
        name = SnapshotList.Checked(name ?? DefaultName(), "snapshot");
        if (guest is null && disks is [])
        {
            throw Refusal.Invalid("specify the disks, or --guest.");
        }
        var work = new GuestWork.Snapshot(name, quiesce) { Disks = disks, Guest = guest };
        var done = guest is null
            ? await call.RunAsync("snapshot", new SnapshotDiskRequest(name, quiesce, disks[1..]) { Disk = disks[0], Request = id })
            : await new GuestSnapshotVerbs(call.Target.Url, guest, id, call.AsJson, call.Stop).TakeAsync(work, on);
        if (done.Details?.Changed == false)
        {
            call.Print(new SnapshotTakenReply(name, done.Result, null), "nothing was changed, because this request has already run");
            return;
        }
        // Only the thaw shows that a freeze has expired, and the snapshot exists by then.
        if (quiesce == "must" && done.Guest is { AgentFailed: true } expired)
        {
            throw Refusal.Conflict($"snapshot '{name}' was taken, but guest '{expired.Name}' was not quiesced: {expired.WhyNotFrozen}. "
                + "Delete it with 'spm snapshot delete', or keep it as a crash-consistent one.");
        }
        if (done.Guest is { AgentFailed: true } failed)
        {
            CommandContext.Note($"warning: guest '{failed.Name}' was not quiesced: {failed.WhyNotFrozen}");
        }
        call.Print(new SnapshotTakenReply(name, done.Result, done.Guest), $"took snapshot '{name}'"
            + (done.Guest is { PauseMilliseconds: { } pause } report
                ? $"; guest '{report.Name}' waited {pause:0} ms, its file systems were {(report.Frozen == true ? "" : "not ")}frozen"
                : ""));
    }

    static Command Take()
    {
        var disks = new Argument<string[]>("disk")
        {
            Description = "one or more disks; or one disk, and a name for the snapshot that no disk has",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var name = new Option<string>("--name") { Description = "snapshot name; the date and time in UTC by default" };
        var (guest, quiesce, on) = (LiveOptions.Guest(), LiveOptions.Quiesce(), CommonOptions.On());
        (string Disk, string? Snapshot) Pair(ParseResult it) => (it.GetValue(name) ?? it.GetValue(guest), it.GetValue(disks)) switch
        {
            (null, [var first, var second]) => (first, second),
            (null, [var only]) => DiskCall.Split(only),
            _ => ("", null),
        };
        return DiskCall.Define(new("create", "Take a snapshot of one or more disks, "
            + "or of all disks of a guest.") { disks, guest, name, quiesce, on, requestId }, async (parsed, call) =>
        {
            var (named, called) = (parsed.GetValue(disks) ?? [], parsed.GetValue(name));
            if (Pair(parsed) is (var one, { } word) && !await IsVolumeAsync(call, named[^1]))
            {
                (named, called) = ([one], word);
            }
            else if (called is null && parsed.GetValue(guest) is not null && named is [var only] && !await IsVolumeAsync(call, only))
            {
                throw Refusal.NotFound($"no disk is named '{only}'. To name the snapshot, use --name {Shell.Word(only)}.");
            }
            await TakeAsync(
                call, named, called, parsed.GetValue(quiesce)!, parsed.GetValue(guest), parsed.GetValue(on), parsed.GetValue(requestId));
        }).In(parsed => Pair(parsed) is (var one, not null)
            ? new DomainScope.OfVolumes([one, parsed.GetValue(disks)![^1]]) : ScopeOfSet(parsed));

        DomainScope ScopeOfSet(ParseResult parsed) =>
            parsed.GetValue(disks) is [_, ..] ? DomainScope.Of(disks)(parsed) : DomainScope.Deferred;
    }

    static async Task<bool> IsVolumeAsync(DiskCall call, string reference) => await Refusal.OrNullAsync(
        () => call.AskAsync(new GetVolumeRequest(reference)), why => Refusal.IsNotFound(why) && !Guid.TryParse(reference, out _))
        is not null;

    static Command List() => DiskCall.Define(
        new("list", "List the snapshots of a disk or a guest, newest first.") { disk, wholeGuest }, async (parsed, call) =>
    {
        if ((parsed.GetValue(disk) is null) == (parsed.GetValue(wholeGuest) is null))
        {
            throw Refusal.Invalid("specify a disk, or --guest.");
        }
        if (OfGuest(parsed, call) is { } whole)
        {
            await whole.ListAsync();
            return;
        }
        var found = await call.AskAsync(new ListSnapshotsRequest(parsed.GetValue(disk)!));
        if (call.AsJson)
        {
            Output.WriteJson(found);
            return;
        }
        Output.WriteTable(["SNAPSHOT", "TAKEN", "VIRTUAL", "ALLOCATED", "STATE", "VOLUME"], found.Snapshots.Select(one => new[]
        {
            one.Name, $"{one.Taken:yyyy-MM-dd HH:mm:ss} UTC", SizeText.Format(one.VirtualSizeBytes), SizeText.Format(one.AllocatedBytes), one.State, one.Volume,
        }));
    }, writes: false).In(DomainScope.Of(disk, onlyReads: true));

    public static Command Revert()
    {
        var yes = new Option<bool>("--yes") { Description = "do not prompt for confirmation" };
        var drop = LiveOptions.Drop();
        return DiskCall.Define(new("revert", "Revert a stopped guest, or a disk that is not in use, to a snapshot. Data written since "
            + "then is lost, and so are newer snapshots.") { disk, snapshot, wholeGuest, yes, drop, requestId }, async (parsed, call) =>
        {
            if (OfGuest(parsed, call) is { } whole)
            {
                await whole.RevertAsync(new(OnlyName(parsed), LiveOptions.DropOf(parsed, drop)), parsed.GetValue(yes));
                return;
            }
            var (volume, name) = Named(parsed);
            var found = await call.AskAsync(new ListSnapshotsRequest(volume));
            var newer = found.Snapshots.TakeWhile(one => one.Name != name[(name.LastIndexOf('@') + 1)..] && one.Volume != name).Select(one => $"'{one.Name}'").ToList();
            if (!parsed.GetValue(yes))
            {
                await Console.Error.WriteLineAsync(newer.Count == found.Snapshots.Count ? throw Refusal.NotFound(
                    $"the disk has no snapshot '{name}'. 'spm snapshot list {Shell.Name(volume)}' shows its snapshots.")
                    : PlainText.Line($"Data written since '{name}' will be "
                        + $"lost{(newer is [] ? "" : $", as will the snapshots {string.Join(", ", newer)}")}."));
                if (!Output.Confirm())
                {
                    throw Refusal.Conflict("nothing was changed. Use --yes to proceed.");
                }
            }
            if (call.Target.Url is { } url && newer.Count < found.Snapshots.Count)
            {
                await new StoppedGuestCheck(CommandContext.Create(), url).BeforeChangeAsync(found.Volume, goesBackInTime: true);
            }
            // A repetition finds another top, so it must name the disk as the first request did.
            var request = new RevertDiskRequest(name, LiveOptions.DropOf(parsed, drop))
            {
                Disk = parsed.GetValue(requestId) is null ? found.Volume : volume, Request = parsed.GetValue(requestId),
            };
            await call.ChangeAsync("reverting", request, _ => $"reverted the disk to '{name}'");
        }).In(ScopeOf);
    }

    static Command Delete()
    {
        var (pull, speed, drop) = (MergeVerbs.Pull(), LiveOptions.Speed(), LiveOptions.Drop());
        var command = new Command("delete", "Delete a snapshot by merging it with the volume above it. The disk keeps its content.")
            { disk, snapshot, wholeGuest, pull, speed, drop, requestId };
        return DiskCall.Define(command, async (parsed, call) =>
        {
            if (OfGuest(parsed, call) is { } whole)
            {
                await whole.DeleteAsync(
                    new(OnlyName(parsed), parsed.GetValue(pull), LiveOptions.SpeedOf(parsed, speed), LiveOptions.DropOf(parsed, drop)));
                return;
            }
            var (volume, name) = Named(parsed);
            var request = new DeleteSnapshotRequest(name, parsed.GetValue(pull), LiveOptions.SpeedOf(parsed, speed))
            {
                Disk = volume, DropInternalSnapshots = LiveOptions.DropOf(parsed, drop), Request = parsed.GetValue(requestId),
            };
            await CommandContext.CheckGuestsAsync(call.Target.Url, volume);
            await call.ChangeAsync("merging", request, _ => $"deleted snapshot '{name}'");
        }).In(ScopeOf);
    }

    static DomainScope ScopeOf(ParseResult parsed) =>
        parsed.GetValue(wholeGuest) is null ? new DomainScope.OfVolumes([Named(parsed).Disk]) : DomainScope.Home;

    static GuestSnapshotVerbs? OfGuest(ParseResult parsed, DiskCall call) => parsed.GetValue(wholeGuest) is { } guest
        ? new(call.Target.Url, guest.Trim(), parsed.GetValue(requestId), call.AsJson, call.Stop) : null;

    /// <summary>With --guest, the first argument is the snapshot.</summary>
    static string OnlyName(ParseResult parsed) => parsed.GetValue(snapshot) is null && parsed.GetValue(disk) is { } name ? name.Trim()
        : throw Refusal.Invalid("with --guest, specify only the snapshot, as in '--guest db monday'.");

    static (string Disk, string Snapshot) Named(ParseResult parsed) =>
        (parsed.GetValue(snapshot) is { } given ? (parsed.GetValue(disk)!, given) : DiskCall.Split(parsed.GetValue(disk) ?? ""))
            is (var volume, { } name) ? (volume, name.Trim())
            : throw Refusal.Invalid("specify the snapshot after the disk or guest, as in 'db monday' or '--guest db monday'.");
}
