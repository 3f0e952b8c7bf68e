using System.Globalization;
using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Api.Http;

/// <summary>Who keeps a task, and so answers <c>spm task show</c> for it.</summary>
enum TaskOwner
{
    /// <summary>The SPM. The id is the request id, and a later SPM answers from the journal.</summary>
    Spm,

    /// <summary>The node of a running guest, which resumes the task after a restart. The id is <c>HOST-OPERATION</c>.</summary>
    Guest,

    /// <summary>The node that runs a sequence of other tasks, in its memory. The id is <c>disk-HOST-DIGEST</c>.</summary>
    Sequence,
}

/// <summary>What the format of a task's id reveals.</summary>
/// <param name="Host">The host id of the task's node; null for the SPM.</param>
readonly record struct TaskId(TaskOwner Owner, int? Host)
{
    /// <summary>The route that lists the tasks of this owner.</summary>
    public string Route => Owner switch
    {
        TaskOwner.Guest => "v1/guest-tasks",
        TaskOwner.Sequence => "v1/disk-tasks",
        _ => "v1/tasks",
    };

    /// <param name="digest">The same work has the same digest on every host.</param>
    public static string OfSequence(int host, string digest) => $"disk-{host}-{digest}";

    /// <remarks>Text in none of the formats is left to the SPM, which reports it as unknown.</remarks>
    public static TaskId Parse(string? task)
    {
        if (LiveMark.TryParseTask(task, out var host, out _))
        {
            return new(TaskOwner.Guest, host);
        }
        if (task?.Split('-') is ["disk", var id, _] && int.TryParse(id, CultureInfo.InvariantCulture, out host))
        {
            return new(TaskOwner.Sequence, host);
        }
        return new(TaskOwner.Spm, null);
    }
}
