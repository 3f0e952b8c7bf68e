using OvirtSpm.Api.Tasks;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests.Tasks;

public sealed class TaskListTests
{
    static readonly TaskReply task = new("t", "merge", ScriptedNode.Volume.Volume, "running", 0, CanCancel: true);

    [Fact]
    public void Running_tasks_come_first_and_then_the_newest()
    {
        TaskReply[] tasks =
        [
            task with { Task = "unknown", State = "done" },
            task with { Task = "old", State = "done", Ended = DateTimeOffset.UnixEpoch.AddDays(1) },
            task with { Task = "new", State = "failed", Ended = DateTimeOffset.UnixEpoch.AddDays(2) },
            task with { Task = "running", Started = DateTimeOffset.UnixEpoch },
        ];
        Assert.Equal(["running", "new", "old", "unknown"], TaskList.InOrder(tasks).Select(one => one.Task));
    }

    [Fact]
    public void A_task_is_named_after_its_disk_even_if_the_volume_is_gone()
    {
        var top = ScriptedNode.Volume with { Alias = "db", Disk = "id", Part = VolumePart.Top };
        var names = new VolumeNames([top with { Volume = "below", Alias = "db@monday", Part = VolumePart.Snapshot }, top]);
        Assert.Equal("db", TaskList.SubjectOf(task, names));
        Assert.Equal("db", TaskList.SubjectOf(task with { Volume = "id" }, names));
        Assert.Equal("db", TaskList.SubjectOf(task with { Result = top }, VolumeNames.None));
        Assert.Equal("web", TaskList.SubjectOf(task with { Deleted = new("v", 0, 0, Alias: "web") }, VolumeNames.None));
        Assert.Equal(task.Volume, TaskList.SubjectOf(task, VolumeNames.None));
    }

    [Fact]
    public async Task A_task_has_the_times_of_its_start_and_its_end()
    {
        var (board, work) = (new TaskBoard(), new TaskCompletionSource<object>());
        var running = board.Begin("t", "copy", "v", null, (_, _) => work.Task);
        Assert.True(running is { Started: not null, Ended: null });
        work.SetResult(new());
        await board.EndOf("t");
        Assert.Equal(running.Started, board.Find("t")!.Started);
        Assert.NotNull(board.Find("t")!.Ended);
    }
}
