using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tasks;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests;

/// <summary>A board of its own; each task ends when the test says so.</summary>
sealed class ScriptedTasks : ITaskService
{
    public TaskBoard Board { get; } = new();

    public TaskCompletionSource<VolumeReply> Work { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public IProgress<double>? Progress { get; private set; }

    public TaskCompletionSource<DeleteVolumeReply> Deletion { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>What began the last one.</summary>
    public ITaskRequest? Begun { get; private set; }

    public TaskReply Begin(ITaskRequest request)
    {
        Begun = request;
        return Board.Begin(request.Request!, request.Kind, request.Volume, request is DeleteVolumeRequest ? request.WhyNotCancelled : null, async (progress, stop) =>
        {
            Progress = progress;
            return request is DeleteVolumeRequest ? (object)await Deletion.Task : await Work.Task.WaitAsync(stop);
        });
    }

    public async Task<TReply> EndOfAsync<TReply>(TaskReply begun) => (TReply)(object)await Work.Task;

    public IReadOnlyList<TaskReply> List() => Board.List();

    public async Task<TaskReply> GetAsync(string task, TimeSpan wait)
    {
        await Task.WhenAny(Board.EndOf(task), Task.Delay(wait));
        return Board.Find(task) ?? throw Refusal.NotFound($"there is no task {task}.");
    }

    public void SetPurpose(string task, string purpose) => throw new NotSupportedException("no test here labels a transfer");

    public TaskReply Cancel(string task) => Board.Cancel(task) ?? throw Refusal.NotFound($"there is no task {task}.");
}
