using OvirtSpm.Api.Http;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests;

/// <summary>Every task is a backup that waits to be read.</summary>
sealed class ScriptedGuestTasks : IGuestTasks
{
    static readonly TaskReply backup = new("2-9f3c51d07be2a644", "backup", "v", "running", 0, true)
    {
        Guest = new("g", "for its reader", 1.5, Frozen: false, [new("v", "i", null, 1, "/s", null, null)]),
    };

    public List<GuestWork> Begun { get; } = [];

    /// <summary>The id of a new task, which starts with that of its host.</summary>
    public string Id { get; set; } = backup.Task;

    /// <summary>Set to make every task fail.</summary>
    public string? Error { get; set; }

    public Task<TaskReply> BeginAsync(GuestWork asked)
    {
        Begun.Add(asked);
        return Task.FromResult(backup with { Task = Id });
    }

    public IReadOnlyList<TaskReply> List() => [];

    public Task<TaskReply> GetAsync(string task, TimeSpan wait) =>
        Task.FromResult(Error is null ? backup : backup with { State = "failed", Error = Error });

    public TaskReply Cancel(string task) => backup;

    public Task<TaskReply> AdvanceAsync(string task, int stage) => Task.FromResult(backup);

    public TaskReply Finish(string task) => backup;

    public BackupSocket SocketOf(string task) => throw Refusal.Conflict("the backup cannot be read now.");

    public Task<ActivateVolumeReply> PrepareMigrationAsync(string reference) => Task.FromResult(new ActivateVolumeReply(reference, "/s", false, 1, 2, "driver=nbd", []));

    public Task<PeerReply> AnswerAsync(PeerStep step) => Task.FromResult(new PeerReply(State: "active"));
}
