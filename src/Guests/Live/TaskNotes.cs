using System.Text.Json;
using Microsoft.Extensions.Logging;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Live;

/// <summary>
/// The state that a restarted node needs to resume a task, in addition to the marks, the commit decision and QEMU's own state. A step that
/// would have to be undone is recorded before it is performed.
/// </summary>
/// <param name="Disks">The volumes that the task started with; for a merge, the upper volume.</param>
sealed record TaskNote(string Task, string Kind, string Guest, string Qmp, IReadOnlyList<Guid> Disks)
{
    /// <summary>The prefix of the id of the task's block job.</summary>
    public string? Job { get; init; }

    public bool MustThaw { get; init; }

    /// <summary>H13: the task has paused a running guest for the tasks of other domains, and must resume it.</summary>
    public bool HoldsInstant { get; init; }

    /// <summary>The task has paused a running guest, and must resume it.</summary>
    public bool MustContinue { get; init; }

    /// <summary>
    /// Set before a backup starts QEMU's NBD server, before a migration starts, before a move records the other pool's commit decision, and
    /// after a merge has started its job.
    /// </summary>
    public bool HasStarted { get; init; }

    /// <summary>The migration is run by another program.</summary>
    public bool IsForeign { get; init; }

    /// <summary>The other pool of a move.</summary>
    public MovePeer? Peer { get; init; }

    /// <summary>The volume that the task returns.</summary>
    public Guid? Result { get; init; }

    public LiveEnding Ending { get; init; } = LiveEnding.Settled;

    public bool IsDone { get; init; }
}

/// <param name="Task">The task's id on the destination node.</param>
/// <param name="Path">The path of the target volume.</param>
/// <param name="Copy">The id of the task that copies the snapshots to the destination.</param>
/// <param name="Snapshots">The UUIDs of those snapshots, from the top down.</param>
sealed record MovePeer(
    string Url, string Task, string? Path = null, string? Copy = null, IReadOnlyList<Guid>? Snapshots = null, bool IsFile = false);

/// <summary>
/// Stores one file per task, next to the list of watched guests. The files are not synced, because they need not outlive the guests.
/// </summary>
sealed class TaskNotes(string directory, ILogger log)
{
    public string Folder => directory;

    public IReadOnlyList<TaskNote> ReadAll() => [.. Directory.GetFiles(directory, "task-*.json").Select(Read).OfType<TaskNote>()];

    public void Write(TaskNote note) => FileReplacement.WriteUnflushed(PathOf(note.Task), JsonSerializer.Serialize(note, WireJson.Options));

    public void Remove(string task) => File.Delete(PathOf(task));

    string PathOf(string task) => Path.Combine(directory, $"task-{task}.json");

    TaskNote? Read(string path)
    {
        try
        {
            return JsonSerializer.Deserialize<TaskNote>(File.ReadAllText(path), WireJson.Options) is { Kind: not null, Qmp: not null, Disks.Count: > 0 } note
                && LiveMark.TryParseTask(note.Task, out _, out _) ? note : throw new JsonException("it contains no task id");
        }
        catch (JsonException damaged)
        {
            log.Warn($"{path} is damaged and was removed; the marks on the volumes record the remaining work: {damaged.Message}");
            File.Delete(path);
            return null;
        }
    }
}
