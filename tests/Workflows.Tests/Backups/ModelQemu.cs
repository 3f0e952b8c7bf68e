using System.Collections.Concurrent;
using OvirtSpm.Api.Http;
using OvirtSpm.Formats.Volume;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>The backup tasks of a node's running guests. Each freezes its disks at one instant, and knows no checkpoints.</summary>
sealed class ModelQemu(BackupWorld world, TestNode node) : IGuestTasks
{
    static long count;

    readonly ConcurrentDictionary<string, (TaskReply Running, TaskCompletionSource<TaskReply> End)> tasks = [];
    readonly ConcurrentDictionary<string, InstantRole?> roles = [];

    /// <summary>Copies an export, whose socket is a file with the frozen content.</summary>
    public static async Task<WrittenBackup> CopyAsync(BackupExport export, BackupWriter writer, string path, CancellationToken stop)
    {
        var content = await File.ReadAllBytesAsync(export.Socket, stop);
        Task ReadAsync(DiskPiece piece) => piece.ForDataAsync((at, buffer) =>
        {
            content.AsMemory((int)at, buffer.Length).CopyTo(buffer);
            return Task.CompletedTask;
        });

        var source = new BackupSource(content.Length, [new(0, content.Length, Zero: false)], ReadAsync, IsIncrement: false);
        return await writer.WriteAsync(source, path, new Progress<double>(), stop);
    }

    public async Task<TaskReply> BeginAsync(GuestWork asked)
    {
        List<VolumeReply> volumes = [];
        foreach (var disk in asked.Disks is [_, ..] named ? named : DisksOf(asked.Guest))
        {
            volumes.Add(await node.AskAsync(new GetVolumeRequest(disk)));
        }
        if (volumes is [] || volumes.Exists(volume => volume.ActiveOn is []) || !node.Active.Exists(one => one.Volume == volumes[0].Volume))
        {
            throw Refusal.NotFound("no watched guest has the disk.").Because(GuestWork.NoGuest);
        }
        var id = LiveMark.TaskOf(node.HostId, (ulong)Interlocked.Increment(ref count));
        var exports = volumes.ConvertAll(volume => new BackupExport(
            volume.Volume, volume.Image, volume.Alias, MemoryDisks.DiskBytes, world.At($"{id}-{volume.Volume}"), null, null));
        Freeze(exports);
        roles[id] = asked.Instant;
        var running = new TaskReply(id, "backup", volumes[0].Volume, "running", 0, CanCancel: true, Guest: new("vm", Exports: exports));
        tasks[id] = (running, new(TaskCreationOptions.RunContinuationsAsynchronously));
        return world.StagesBackups ? running with { Guest = new("vm") } : running;
    }

    public IReadOnlyList<TaskReply> List() => [];

    public async Task<TaskReply> GetAsync(string task, TimeSpan wait)
    {
        var (running, end) = tasks[task];
        await Task.WhenAny(end.Task, Task.Delay(wait));
        return end.Task.IsCompleted ? await end.Task : running;
    }

    /// <summary>The content counts from the stage at which a real task takes its instant.</summary>
    public Task<TaskReply> AdvanceAsync(string task, int stage)
    {
        var (running, role) = (tasks[task].Running, roles[task]);
        if ((role, stage) is (InstantRole.Follower, 1) or (InstantRole.Leader, 2))
        {
            Freeze(running.Guest!.Exports!);
        }
        if (role == InstantRole.Leader)
        {
            world.IsPaused = stage == 1;
        }
        return Task.FromResult(running with { Guest = running.Guest! with { Stage = stage + 1 } });
    }

    public TaskReply Cancel(string task) => End(task, "cancelled");

    public TaskReply Finish(string task) => End(task, "done");

    public BackupSocket SocketOf(string task) => throw new NotSupportedException();

    public Task<ActivateVolumeReply> PrepareMigrationAsync(string reference) => throw new NotSupportedException();

    public Task<PeerReply> AnswerAsync(PeerStep step) => throw new NotSupportedException();

    void Freeze(IEnumerable<BackupExport> exports)
    {
        foreach (var export in exports)
        {
            File.WriteAllBytes(export.Socket, world.Content.BytesOf(export.Volume));
        }
    }

    List<string> DisksOf(string? guest) =>
        [.. node.Watched.Where(one => one.Name == guest).SelectMany(one => one.Disks).Select(disk => disk.Volume)];

    TaskReply End(string task, string state)
    {
        world.IsPaused = false;
        var ended = tasks[task].Running with { State = state };
        tasks[task].End.TrySetResult(ended);
        return ended;
    }
}
