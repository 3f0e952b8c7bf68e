using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace OvirtSpm.Guests.Live;

/// <summary>What the next life of this node has to know of a task, beside marks, verdicts and what QEMU tells. Written before the deed.</summary>
/// <param name="Disks">The volumes that it began with; of a merge the upper one.</param>
sealed record TaskNote(string Task, string Kind, string Guest, string Qmp, IReadOnlyList<Guid> Disks)
{
    /// <summary>How the id of its block job begins.</summary>
    public string? Job { get; init; }

    public bool MustThaw { get; init; }

    /// <summary>This task keeps a guest paused that ran.</summary>
    public bool MustContinue { get; init; }

    /// <summary>Of a backup: QEMU's NBD server. Of a merge: the job. Of a move: the other pool's verdict. Of a migration: that.</summary>
    public bool HasStarted { get; init; }

    /// <summary>Of a migration: another program runs it.</summary>
    public bool IsForeign { get; init; }

    /// <summary>The other pool of a move.</summary>
    public MovePeer? Peer { get; init; }

    /// <summary>The volume that it answers with.</summary>
    public Guid? Result { get; init; }

    public LiveEnding Ending { get; init; } = LiveEnding.Settled;

    public bool IsDone { get; init; }
}

/// <param name="Task">There.</param>
/// <param name="Path">Of the target.</param>
/// <param name="Copy">The task that copies the snapshots there.</param>
/// <param name="Snapshots">Their UUIDs, from the top down.</param>
sealed record MovePeer(
    string Url, string Task, string? Path = null, string? Copy = null, IReadOnlyList<Guid>? Snapshots = null, bool IsFile = false);

/// <summary>One file for each task, beside the list of watched guests. They need to last only as long as the guests do.</summary>
sealed class TaskNotes(string directory, ILogger log)
{
    public IReadOnlyList<TaskNote> ReadAll() => [.. Directory.GetFiles(directory, "task-*.json").Select(Read).OfType<TaskNote>()];

    public void Write(TaskNote note)
    {
        var path = PathOf(note.Task);
        File.WriteAllText(path + ".new", JsonSerializer.Serialize(note, WireJson.Options));
        File.Move(path + ".new", path, overwrite: true);
    }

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
