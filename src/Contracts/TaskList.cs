namespace OvirtSpm.Contracts;

/// <summary>How tasks are shown to users, in <c>spm task list</c> and in the web UI.</summary>
public static class TaskList
{
    /// <summary>Running tasks come first, then the newest.</summary>
    public static IEnumerable<TaskReply> InOrder(IEnumerable<TaskReply> tasks) =>
        tasks.OrderBy(task => task.HasEnded).ThenByDescending(task => task.Ended ?? task.Started);

    /// <summary>The name of the disk or snapshot that a task works on, or else its UUID.</summary>
    public static string SubjectOf(TaskReply task, VolumeNames names) =>
        task.Name ?? task.Deleted?.Alias ?? names.Find(task.Volume) ?? task.Result?.Alias ?? task.Volume;
}
