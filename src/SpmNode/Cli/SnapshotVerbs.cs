using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm snapshot …</c>: these commands serve both running and stopped guests.</summary>
static class SnapshotVerbs
{
    static readonly Argument<string> disk = new("disk") { Description = "UUID, unique UUID prefix, or alias" };
    static readonly Argument<string> snapshot = new("snapshot") { Description = "as shown by 'spm snapshot list'" };
    static readonly Option<string> lun = CommonOptions.Lun();
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<bool> wait = CommonOptions.Wait();
    static readonly Option<bool> json = CommonOptions.Json();

    public static Command Create() => new("snapshot",
        "Point-in-time snapshots of disks, including those of running guests") { Take(), List(), Revert(), Delete() };

    /// <summary>The default name of a snapshot or checkpoint: the current UTC time.</summary>
    public static string DefaultName() => $"{DateTime.UtcNow:yyyyMMdd-HHmmss}";

    /// <returns>The volumes that 'snapshot create' left below a disk, newest first; empty if they cannot be listed.</returns>
    public static async Task<IReadOnlyList<SnapshotReply>> BelowAsync(IStoragePool pool, string volume)
    {
        try
        {
            var below = (await pool.AskAsync(new ListSnapshotsRequest(volume))).Snapshots;
            // A manually created parent has its own alias rather than DISK@SNAPSHOT, and does not count as a leftover snapshot.
            return below is [var newest, ..] && (await pool.AskAsync(new GetVolumeRequest(newest.Volume))).Alias?.Contains('@') == true
                ? below : [];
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
            var left = (await pool.AskAsync(new ListVolumesRequest())).Select(volume => volume.Volume).ToHashSet();
            snapshots = [.. snapshots.Where(one => left.Contains(one.Volume))];
        }
        if (snapshots is [var newest, ..])
        {
            var names = string.Join(", ", snapshots.Select(one => $"{one.Volume} ('{one.Name}')"));
            await Console.Error.WriteLineAsync(PlainText.Line($"spm: its snapshots are kept: {names}. "
                + $"'spm volume delete --with-snapshots {newest.Volume}' deletes those that no other volume depends on."));
        }
    }

    static Command Take()
    {
        var disks = new Argument<string[]>("disk")
        {
            Description = "UUID, unique UUID prefix, or alias; one or more",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var name = new Option<string>("--name") { Description = "snapshot name; the date and time in UTC by default" };
        var (guest, quiesce, on) = (RunningGuest.Guest(), RunningGuest.Quiesce(), CommonOptions.On());
        return Verb(new("create", "Take a snapshot of one or more disks, "
            + "or of all disks of a guest.") { disks, guest, name, quiesce, on, wait }, async (parsed, stop) =>
        {
            var (named, called) = (parsed.GetValue(disks) ?? [], SnapshotList.Checked(parsed.GetValue(name) ?? DefaultName(), "snapshot"));
            if (named is [] && parsed.GetValue(guest) is null)
            {
                throw Refusal.Invalid("specify the disks, or --guest.");
            }
            var work = new GuestWork.Snapshot(called, parsed.GetValue(quiesce)!) { Disks = named, Guest = parsed.GetValue(guest) };
            var live = await RunningGuest.TryRunAsync(Target(parsed).Url, work, parsed.GetValue(json), stop, parsed.GetValue(on));
            var top = live is null
                ? await ChangeAsync(parsed, new VolumeChange.CreateSnapshot(called, named[1..]) { Volume = named[0] }) : live.Result;
            Output.Print(parsed.GetValue(json), new SnapshotTakenReply(called, top, live?.Guest), PlainText.Line(
                $"took snapshot '{called}'"
                    + (live?.Guest is { PauseMilliseconds: { } pause } report
                        ? $"; guest '{report.Name}' waited {pause:0} ms, its file systems were "
                            + $"{(report.Frozen == true ? "" : "not ")}frozen" : "")));
        }).In(DomainScope.Of(disks, guest));
    }

    static Command List() => Verb(new("list", "List the snapshots of a disk, newest first.") { disk }, async (parsed, _) =>
    {
        var found = await ReadAsync(parsed);
        if (parsed.GetValue(json))
        {
            Output.WriteJson(found);
            return;
        }
        Output.WriteTable(["SNAPSHOT", "TAKEN", "VIRTUAL", "ALLOCATED", "STATE", "VOLUME"], found.Snapshots.Select(one => new[]
        {
            one.Name, $"{one.Taken:yyyy-MM-dd HH:mm:ss} UTC", SizeText.Format(one.VirtualSizeBytes), SizeText.Format(one.AllocatedBytes), one.State, one.Volume,
        }));
    }).In(DomainScope.Of(disk, onlyReads: true));

    static Command Revert()
    {
        var yes = new Option<bool>("--yes") { Description = "do not prompt for confirmation" };
        return Verb(new("revert", "Revert a disk that is not in use to a snapshot. Data written since then is lost, "
            + "and so are newer snapshots.") { disk, snapshot, yes, wait }, async (parsed, _) =>
        {
            var (found, name) = (await ReadAsync(parsed), parsed.GetValue(snapshot)!.Trim());
            var newer = found.Snapshots.TakeWhile(one => one.Name != name[(name.LastIndexOf('@') + 1)..] && one.Volume != name).Select(one => $"'{one.Name}'").ToList();
            if (!parsed.GetValue(yes))
            {
                await Console.Error.WriteLineAsync(newer.Count == found.Snapshots.Count ? throw Refusal.NotFound(
                    $"the disk has no snapshot '{name}'. 'spm snapshot list' shows its snapshots.")
                    : PlainText.Line($"Data written since '{name}' will be "
                        + $"lost{(newer is [] ? "" : $", as will the snapshots {string.Join(", ", newer)}")}."));
                if (!Output.Confirm())
                {
                    throw Refusal.Conflict("nothing was changed. Use --yes to proceed.");
                }
            }
            Output.Print(parsed.GetValue(json), await ChangeAsync(parsed, new VolumeChange.Revert(name) { Volume = found.Volume }),
                PlainText.Line($"reverted the disk to '{name}'"));
        }).In(DomainScope.Of(disk));
    }

    static Command Delete()
    {
        var (pull, speed) = (MergeVerbs.Pull(), RunningGuest.Speed());
        return Verb(new("delete", "Delete a snapshot by merging it with the volume above it. The disk keeps its content.") { disk, snapshot, pull, speed, wait }, async (parsed, stop) =>
        {
            var (volume, name) = (parsed.GetValue(disk)!, parsed.GetValue(snapshot)!);
            var work = new GuestWork.Merge(name, parsed.GetValue(pull), RunningGuest.SpeedOf(parsed, speed)) { Disks = [volume] };
            var merged = await RunningGuest.TryChangeAsync(Target(parsed).Url, work, parsed.GetValue(json), stop)
                ?? (work.Pull ? throw MergeVerbs.PullNeedsGuest : await ChangeAsync(
                    parsed, new VolumeChange.DeleteSnapshot(name) { Volume = volume, Request = new RequestIds(0, Guid.NewGuid()).Next() }));
            Output.Print(parsed.GetValue(json), merged, PlainText.Line($"deleted snapshot '{name}'"));
        }).In(DomainScope.Of(disk));
    }

    static Command Verb(Command command, Func<ParseResult, CancellationToken, Task> act)
    {
        foreach (var option in (Option[])[lun, url, sectorSize, json])
        {
            command.Add(option);
        }
        command.SetAction(async (parsed, stop) =>
        {
            if (command.Name is "revert" or "delete")
            {
                await ShortPrefix.CheckAsync(parsed.GetValue(disk)!, () => StorageKinds.OpenPool(parsed, Target(parsed), sectorSize));
            }
            await act(parsed, stop);
        });
        return command;
    }

    static (string? Lun, string? Url) Target(ParseResult parsed) => CommonOptions.Target(parsed, lun, url);

    static async Task<SnapshotsReply> ReadAsync(ParseResult parsed)
    {
        await using var pool = StorageKinds.OpenPool(parsed, Target(parsed), sectorSize);
        return await pool.AskAsync(new ListSnapshotsRequest(parsed.GetValue(disk)!));
    }

    static async Task<VolumeReply> ChangeAsync(ParseResult parsed, VolumeChange change)
    {
        await using var pool = StorageKinds.OpenPool(parsed, Target(parsed), sectorSize, wait);
        return await TerminalProgress.RunAsync("merging", parsed.GetValue(json) || !change.IsMerge, progress => pool.AskAsync(change, progress));
    }
}

/// <param name="Disk">The new top volume of the first disk.</param>
/// <param name="Guest">Null if no guest was running.</param>
sealed record SnapshotTakenReply(string Name, VolumeReply? Disk, GuestProgress? Guest);
