using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm task …</c>: long-running tasks of the SPM, and the nodes' tasks on running guests.</summary>
static class TaskVerbs
{
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<bool> json = CommonOptions.Json();
    static readonly Argument<string> task = new("task") { Description = "task id, as shown by 'spm task list'" };

    public static Command Create() => new("task", "Long-running tasks: copies, merges, imports, moves, backups")
    {
        Verb("list", "List running and recently finished tasks.", [], (node, parsed, _) => PrintListAsync(node, parsed)),
        Verb("show", "Show one task.", [task], async (node, parsed, _) =>
            Print(parsed, await node.TaskAsync(parsed.GetValue(task)!))),
        Verb("wait", "Wait for a task to finish. Exit code 1 if it failed or was cancelled.", [task], WaitAsync),
        Verb("finish", "Complete a backup that was read over NBD, and keep its checkpoint. "
            + "Exit code 1 if the data read is not a valid backup.", [task], FinishAsync),
        Verb("cancel", "Cancel a task and roll back its changes.", [task], async (node, parsed, _) =>
        {
            Print(parsed, await node.CancelTaskAsync(parsed.GetValue(task)!));
            return 0;
        }),
    };

    /// <remarks>An interrupt ends only the wait, not the task.</remarks>
    static async Task<int> WaitAsync(NodeClient node, ParseResult parsed, CancellationToken stop)
    {
        var watch = await TaskWatch.FindAsync(node, parsed.GetValue(task)!, TimeProvider.System).WaitAsync(stop);
        var ended = await TerminalProgress.RunAsync("waiting", parsed.GetValue(json), progress =>
            watch.PollAsync(progress, CancellationToken.None).WaitAsync(stop));
        return Print(parsed, ended);
    }

    static async Task<int> FinishAsync(NodeClient node, ParseResult parsed, CancellationToken stop)
    {
        var finishing = await node.FinishBackupAsync(parsed.GetValue(task)!);
        return Print(parsed, await new RunningGuest(CommandContext.Create(stop: stop), node, finishing).FollowAsync());
    }

    /// <summary>Lists the SPM's tasks and those of every host that responds.</summary>
    static async Task<IReadOnlyList<TaskReply>> ListAsync(NodeClient node)
    {
        var leading = await node.TasksAsync();
        var context = CommandContext.Create();
        var others = await Task.WhenAll(
            PoolHosts.TasksAsync(context, node, host => host.GuestTasksAsync()),
            PoolHosts.TasksAsync(context, node, host => host.DiskTasksAsync()));
        return [.. leading, .. others.SelectMany(some => some)];
    }

    static Command Verb(string name, string what, Argument[] arguments, Func<NodeClient, ParseResult, CancellationToken, Task<int>> act)
    {
        var command = new Command(name, what) { url, json };
        foreach (var argument in arguments)
        {
            command.Add(argument);
        }
        command.SetAction(async (parsed, stop) =>
        {
            await using var node = await CommonOptions.NodeAt(parsed, url).AtTaskAsync(arguments is [] ? null : parsed.GetValue(task));
            return await act(node, parsed, stop);
        });
        return command.In(parsed => arguments is [] ? DomainScope.All : new DomainScope.OfTask(parsed.GetValue(task)!));
    }

    static async Task<int> PrintListAsync(NodeClient node, ParseResult parsed)
    {
        var tasks = await ListAsync(node);
        if (parsed.GetValue(json))
        {
            Output.WriteJson(tasks);
            return 0;
        }
        var names = tasks is [] ? VolumeNames.None : await NameLookup.ReadAsync(node);
        var shown = TaskList.InOrder(TaskList.WithoutSteps(tasks));
        Output.WriteTable(["TASK", "KIND", "DISK", "STATE", "STARTED (UTC)", "TOOK"], shown.Select(one => new[]
        {
            one.Task, TaskList.KindOf(one), TaskList.SubjectOf(one, names),
            one.State == "running" ? $"running, {one.Progress:P0}" : one.State,
            $"{one.Started?.UtcDateTime:yyyy-MM-dd HH:mm:ss}", DurationOf(one),
        }));
        return 0;
    }

    static string DurationOf(TaskReply one) => (one.Ended - one.Started) switch
    {
        null => "",
        { TotalSeconds: < 100 } time => $"{time.TotalSeconds:0.0} s",
        { } time => $"{time.TotalMinutes:0} min",
    };

    static int Print(ParseResult parsed, TaskReply one)
    {
        if (parsed.GetValue(json))
        {
            Output.WriteJson(one);
        }
        else
        {
            Output.WriteTable(["", ""],
            [
                ["task", one.Task], ["kind", one.Kind], ["volume", one.Volume], ["state", $"{one.State}, {one.Progress:P0}"],
                .. one.Error is null ? Array.Empty<string[]>() : [["error", one.Error]],
                .. new[] { ("guest", one.Guest?.Name), ("waiting", one.Guest?.Waits ?? one.Details?.Waits), ("remark", one.Guest?.Remark) }
                    .Where(row => !string.IsNullOrEmpty(row.Item2)).Select(row => new[] { row.Item1, row.Item2! }),
                .. (one.Details?.Moves ?? []).Select(move => new[] { "disk", CommandContext.Describe(move) }),
                .. (one.Details?.Notes ?? []).Select(note => new[] { "remark", note }),
            ]);
        }
        return one.State is "failed" or "cancelled" ? 1 : 0;
    }
}
