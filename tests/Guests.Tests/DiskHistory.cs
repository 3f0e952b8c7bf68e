using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.VolumeOps.Live;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Guests.Tests;

/// <summary>Runs random operations that pass volumes and names from one disk to another, on an SPM in memory.</summary>
sealed class DiskHistory(BlockStoragePool pool, TestTerm term, Random random, bool hasMoves)
{
    const int Host = 5, MostVolumes = 9;

    readonly List<BackupManifest> backups = [];
    List<VolumeReply> volumes = [];
    int count;

    /// <summary>The operations so far, each with the volumes that it left.</summary>
    public List<(string Kind, string Result)> Steps { get; } = [];

    /// <summary>The ids of the disks that live on in another domain.</summary>
    public HashSet<Guid> MovedAway { get; } = [];

    public async Task StepAsync()
    {
        var top = Pick(volumes.Where(VolumePart.IsTop));
        var before = volumes.ConvertAll(Describe);
        var (kind, run) = top is null ? ("create", () => CreateAsync(null)) : Choose(top);
        try
        {
            await run();
        }
        catch (Refusal)
        {
            kind = "refused " + kind;
        }
        volumes = [.. (await pool.AskAsync(new ListVolumesRequest())).OrderBy(volume => volume.Alias).ThenBy(volume => volume.Part)];
        if (kind == "cancel" || kind.StartsWith("refused", StringComparison.Ordinal))
        {
            Assert.Equal(before, volumes.Select(Describe));
        }
        backups.AddRange(volumes.Where(VolumePart.IsTop).Select(BackupOf).Except(backups).ToList());
        Steps.Add((kind, $"{top?.Alias}: {string.Join("; ", volumes.Select(Describe))}"));
    }

    static string Describe(VolumeReply one) => $"{one.Alias} {one.Volume[..8]} on {one.Parent?[..8]} of {one.Disk?[..8]}";

    static BackupManifest BackupOf(VolumeReply top) =>
        new(BackupManifest.Current, "", "", null, null, top.Image, top.Alias, 0, default, "") { Disk = top.Disk, Volume = top.Volume };

    (string Kind, Func<Task> Run) Choose(VolumeReply top)
    {
        var chain = term.Work.Chain(term.Work.Find(top.Volume));
        var (layer, snapshot) = (Pick(chain)!, Pick(chain.Skip(1))?.Name ?? "none");
        Task ChangeAsync(VolumeChange change) => pool.AskAsync(change with { Volume = top.Volume });

        return random.Next(volumes.Count > MostVolumes ? 13 : 0, 18) switch
        {
            0 or 1 => ("snapshot", () => ChangeAsync(new VolumeChange.CreateSnapshot($"s{++count}"))),
            2 or 3 => ("branch", () => CreateAsync(Pick(volumes.Where(one => !VolumePart.IsTop(one)))?.Volume ?? "none")),
            4 or 5 => ("overlay", () => CreateAsync(top.Volume)),
            6 => ("rename", () => ChangeAsync(new VolumeChange.Rename(FreeName()))),
            7 or 8 => ("pull", () => PullAsync(layer, isCompleted: true)),
            9 => ("cancel", () => PullAsync(layer, isCompleted: false)),
            10 => ("replace", () => new DiskReplacement(term.Work).RunAsync(
                NewVolume(null) with { Replaces = top.Volume }, request => term.Creation.CreateAsync(request))),
            11 => ("restore", RestoreAsync),
            12 => ("revert", () => ChangeAsync(new VolumeChange.Revert(snapshot))),
            13 => ("merge", () => pool.AskAsync(new VolumeChange.Merge { Volume = layer.Name })),
            14 => ("delete snapshot", () => ChangeAsync(new VolumeChange.DeleteSnapshot(snapshot))),
            15 => ("delete volume", () => pool.AskAsync(new DeleteVolumeRequest(Pick(volumes)!.Volume))),
            16 when hasMoves => ("move", () => MoveAwayAsync(chain[0], top.Disk)),
            _ => ("delete disk", () => pool.AskAsync(new DeleteVolumeRequest(top.Volume, WithSnapshots: true) { KeepParents = true })),
        };
    }

    Task<VolumeReply> CreateAsync(string? parent) => pool.AskAsync(NewVolume(FreeName()) with { Parent = parent });

    Task PullAsync(VolumeInfo upper, bool isCompleted) =>
        RunLiveAsync(upper, new LiveStep.Join(upper.Uuid, Pulls: true, DeletesSnapshot: false), isCompleted);

    async Task MoveAwayAsync(VolumeInfo top, string? id)
    {
        await RunLiveAsync(top, new LiveStep.Departure(top.Uuid, WithSnapshots: random.Next(2) == 0), isCompleted: true);
        MovedAway.Add(Guid.Parse(id!));
        backups.RemoveAll(backup => backup.Disk == id);
    }

    /// <summary>The SPM's steps for a running guest.</summary>
    async Task RunLiveAsync(VolumeInfo upper, LiveStep step, bool isCompleted)
    {
        var operation = (ulong)++count;
        var task = LiveMark.TaskOf(Host, operation);
        await term.MapsOf(Host).SetAsync(upper.Tags.Slot!.Value, ActivationMode.ReadWrite, 1);
        try
        {
            await pool.AskAsync(step with { Task = task });
        }
        finally
        {
            await term.MapsOf(Host).SetAsync(upper.Tags.Slot.Value, ActivationMode.Inactive, 1);
        }
        await new DecisionStore(term.Domain).ChangeAsync(Host, 1, _ => isCompleted ? [operation] : []);
        Assert.Null(await Record.ExceptionAsync(() => pool.AskAsync(new LiveStep.End(LiveEnding.Abandoned) { Task = task })));
    }

    async Task RestoreAsync()
    {
        var backup = Pick(backups.Where(one => RestorePlan.ObstacleToId(one, volumes, null) is null)) ?? throw Refusal.NotFound("none");
        var (plan, request) = (RestorePlan.Recreate.Of(backup, FreeName(), volumes), NewVolume(null));
        var uuid = plan.FormerUuid(backup, isLocal: false) ?? request.Volume;
        await pool.AskAsync(request with { Volume = uuid, Image = backup.Disk, Alias = plan.Alias });
    }

    CreateVolumeRequest NewVolume(string? alias) => new($"{new Guid(++count, 0, 0, new byte[8])}", null, 64 << 20, "cow", alias);

    /// <summary>Often the name of a deleted disk.</summary>
    string FreeName() => Enumerable.Range(1, 99).Select(number => $"d{number}").First(name => volumes.TrueForAll(one => one.Alias != name));

    T? Pick<T>(IEnumerable<T> choices) where T : class => choices.ToList() is [_, ..] all ? all[random.Next(all.Count)] : null;
}
