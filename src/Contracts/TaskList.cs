namespace OvirtSpm.Contracts;

/// <summary>How tasks are shown to users, in <c>spm task list</c> and in the web UI.</summary>
public static class TaskList
{
    /// <summary>Running tasks come first, then the newest.</summary>
    public static IEnumerable<TaskReply> InOrder(IEnumerable<TaskReply> tasks) =>
        tasks.OrderBy(task => task.HasEnded).ThenByDescending(task => task.Ended ?? task.Started);

    /// <summary>Leaves out the steps of an operation, which are tasks too.</summary>
    public static List<TaskReply> WithoutSteps(IReadOnlyList<TaskReply> tasks)
    {
        var steps = tasks.SelectMany(task => task.Details?.Steps ?? []).ToHashSet();
        return [.. tasks.Where(task => !steps.Contains(task.Task))];
    }

    public static string KindOf(TaskReply task) => task.Purpose ?? task.Kind;

    /// <param name="snapshot">A snapshot's name or alias; null for the disk itself.</param>
    public static string? SubjectOf(string? disk, string? snapshot) =>
        disk is null || snapshot is null ? disk : $"{disk}@{snapshot[(snapshot.LastIndexOf('@') + 1)..].Trim()}";

    /// <summary>The name of the disk or snapshot that a task works on, or else its UUID.</summary>
    public static string SubjectOf(TaskReply task, VolumeNames names) =>
        task.Subject ?? task.Name ?? task.Deleted?.Alias ?? names.Find(task.Volume) ?? task.Result?.Alias ?? task.Volume;
}
