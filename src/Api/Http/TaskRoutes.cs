using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary><c>/v1/tasks</c>, and the start of a task for a request with <c>Prefer: respond-async</c> (RFC 7240).</summary>
static class TaskRoutes
{
    public static void Map(WebApplication app, INodeService node, AttemptGate attempts)
    {
        app.MapGet("/v1/tasks", Role.Viewer, (HttpRequest http) =>
            ApiServer.AtLeaderAsync(node, http, () => Task.FromResult(node.Tasks.List())));
        app.MapGet("/v1/tasks/{task}", Role.Viewer, (string task, double? wait, HttpRequest http) =>
            ApiServer.AtLeaderAsync(node, http, () => node.Tasks.GetAsync(task, Wait(wait))));
        app.MapDelete("/v1/tasks/{task}", Role.Mover, "task cancel {task}", (string task, HttpRequest http) =>
            ApiServer.AtLeaderAsync(node, http, () => Task.FromResult(Cancelled(node, http, node.Tasks.Cancel(task)))));
        app.MapDelete("/v1/attempts/{attempt}", Role.Operator, "end the steps of attempt {attempt}", (string attempt, HttpRequest http) =>
            ApiServer.AtLeaderAsync(node, http, () => attempts.EndAsync(
                Guid.TryParse(attempt, out var id) ? id : throw Refusal.Invalid($"'{attempt}' is not the id of an attempt."))));
    }

    /// <summary>Records who cancelled a task, and what it worked on.</summary>
    public static TaskReply Cancelled(INodeService node, HttpRequest http, TaskReply task)
    {
        var what = $"task cancel {task.Task}: {task.Kind} of '{task.Volume}'";
        Audit.Describe(http.HttpContext, what);
        if (task.State is not ("done" or "failed"))
        {
            Operators.Note(node.History, http, what);
        }
        return task;
    }

    public static bool IsAsync(HttpRequest http) => http.Headers["Prefer"].Any(value => value?.Contains("respond-async", StringComparison.OrdinalIgnoreCase) == true);

    /// <summary>Starts a task, and responds immediately with 202 and the task's URL.</summary>
    public static Task<IResult> BeginAsync(INodeService node, HttpRequest http, Func<Task<TaskReply>> begin) => ApiServer.AtLeaderAsync(
        node, http, begin, task => Results.Accepted($"/v1/tasks/{task.Task}", task));

    public static TimeSpan Wait(double? seconds) => seconds is null or (>= 0 and <= 3600)
        ? TimeSpan.FromSeconds(seconds ?? 0)
        : throw Refusal.Invalid(
            $"a wait of {seconds} seconds is out of range: specify 0 to 3600. The response is sent after at most 30 s, so poll again.");
}
