namespace OvirtSpm.Contracts;

/// <summary>How tasks are shown to users, in <c>spm task list</c> and in the web UI.</summary>
public static class TaskList
{
    /// <summary>Running tasks come first, then the newest.</summary>
    public static IEnumerable<TaskReply> InOrder(IEnumerable<TaskReply> tasks) =>
        tasks.OrderBy(task => task.HasEnded).ThenByDescending(task => task.Ended ?? task.Started);

    /// <summary>Leaves out the steps of a compaction, which are tasks too.</summary>
    public static List<TaskReply> WithoutSteps(IReadOnlyList<TaskReply> tasks, VolumeNames names)
    {
        var compactions = tasks.Where(task => task is { Kind: "compact", Details: not null }).ToList();
        return [.. tasks.Where(task => !compactions.Exists(whole => IsStep(task, whole, names)))];
    }

    public static string KindOf(TaskReply task) => task.Purpose ?? task.Kind;

    /// <summary>The name of the disk or snapshot that a task works on, or else its UUID.</summary>
    public static string SubjectOf(TaskReply task, VolumeNames names) =>
        task.Name ?? task.Deleted?.Alias ?? names.Find(task.Volume) ?? task.Result?.Alias ?? task.Volume;

    static bool IsStep(TaskReply task, TaskReply whole, VolumeNames names)
    {
        var isWithin = task.Started >= whole.Started && !(task.Started > whole.Ended);
        var disk = SubjectOf(task, names).Split('@')[0];
        var isOnSameDisk = disk == SubjectOf(whole, names) || disk == whole.Result?.Alias;
        return task is { Details: null, Kind: "merge" or "snapshot" } && isWithin && isOnSameDisk;
    }
}
