using OvirtSpm.Api.Http;
using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Workflows.Tests.Disks;

/// <summary>Makes a node report a running guest on every disk. Its tasks have the SPM change the chain, as for a stopped disk.</summary>
sealed class RunningDisk(TestNode node) : IGuestTasks
{
    readonly Dictionary<string, TaskReply> tasks = [];

    /// <summary>The kinds of the tasks that were started.</summary>
    public IEnumerable<string> Kinds => tasks.Values.Select(task => task.Kind);

    public static RunningDisk On(TestNode node)
    {
        var guest = new RunningDisk(node);
        node.GuestTasks = guest;
        node.Intercept = request => request is ListSnapshotsRequest asked ? guest.ListSnapshots(asked) : null;
        return guest;
    }

    public async Task<TaskReply> BeginAsync(GuestWork asked)
    {
        var top = await node.AskAsync(new GetVolumeRequest(asked.Disks![0]));
        VolumeChange change = asked switch
        {
            GuestWork.Snapshot snapshot => new VolumeChange.CreateSnapshot(snapshot.Name),
            GuestWork.Merge { Pull: true, SnapshotName: { } name } => new VolumeChange.Pull(name),
            GuestWork.Merge { SnapshotName: { } name } => new VolumeChange.DeleteSnapshot(name),
            GuestWork.Merge => new VolumeChange.Merge(),
            _ => throw new NotSupportedException(asked.Kind),
        };
        var result = await node.AskAsync(change with { Volume = top.Volume });
        var running = new TaskReply(LiveMark.TaskOf(1, (ulong)tasks.Count + 1), asked.Kind, top.Volume, "running", 0, CanCancel: true);
        tasks[running.Task] = running with { State = "done", Progress = 1, Result = result };
        return running;
    }

    public IReadOnlyList<TaskReply> List() => [.. tasks.Values];

    public Task<TaskReply> GetAsync(string task, TimeSpan wait) => Task.FromResult(tasks[task]);

    public TaskReply Cancel(string task) => tasks[task];

    public Task<TaskReply> AdvanceAsync(string task, int stage) => throw new NotSupportedException();

    public TaskReply Finish(string task) => throw new NotSupportedException();

    public BackupSocket SocketOf(string task) => throw new NotSupportedException();

    public Task<ActivateVolumeReply> PrepareMigrationAsync(string reference) => throw new NotSupportedException();

    public Task<PeerReply> AnswerAsync(PeerStep step) => throw new NotSupportedException();

    SnapshotsReply ListSnapshots(ListSnapshotsRequest asked) =>
        new Storage.Block.Spm.LunReader(node.Term.Lun).AskAsync(asked).Result with { Host = 1 };
}
