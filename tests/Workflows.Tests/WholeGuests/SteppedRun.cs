using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Tests.WholeGuests;

/// <summary>An operation on a guest that waits before each of its steps, until the test lets it go on or kills it.</summary>
/// <param name="request">A <see cref="HoldGuestRequest"/> stands for a restore in place, which runs in its command.</param>
sealed class SteppedRun(GuestRequest request, TestNode host)
{
    public const string InSpm = "IN SPM", EndsAttempt = "DELETE /v1/attempts/", Follows = "GET /v1/disk-tasks/";

    readonly TestCommand process = new() { WaitsForFailover = true };
    readonly TaskCompletionSource killed = NewSignal();
    readonly TaskCompletionSource ended = NewSignal();
    readonly List<NodeClient> lasting = [];
    TaskCompletionSource waiting = NewSignal();
    TaskCompletionSource resumed = NewSignal();
    bool hasUploaded;

    public GuestRequest Request => request;

    public TestNode Host => host;

    /// <summary>Null for a restore.</summary>
    public string? TaskId { get; init; }

    /// <summary>The step before which it waits; empty once it has ended.</summary>
    public string Next { get; private set; } = "";

    public bool HasEnded => ended.Task.IsCompleted;

    public bool IsKilled => killed.Task.IsCompleted;

    /// <summary>Its node has been seen to end its task.</summary>
    public bool IsSettled { get; set; }

    public Exception? Failure { get; private set; }

    public bool IsAt(string step) => Next.Contains(step, StringComparison.Ordinal);

    /// <summary>Returns or fails when the operation does. After a kill, it fails at once.</summary>
    public async Task RunAsync(WorkflowContext context, Func<WorkflowContext, Task> operation)
    {
        process.BeforeStep = step => IsStep(step) ? WaitAsync(step) : Task.CompletedTask;
        ConnectNode connect = (url, timeout, spm) =>
        {
            // The time for which the test holds a request must not count.
            var client = process.Connect(url, Hang.Limit, spm);
            if (timeout == Timeout.InfiniteTimeSpan)
            {
                lasting.Add(client);
            }
            return client;
        };
        var work = WorkAsync(() => operation(context with { Connect = connect, ConnectAsNode = connect }));
        await Task.WhenAny(work, killed.Task);
        await (IsKilled ? throw Refusal.Unavailable("the node was killed.") : work);
    }

    /// <summary>Waits until it has reached its next step, or its end.</summary>
    public Task PauseAsync() => Task.WhenAny(waiting.Task, ended.Task).WaitAsync(Hang.Limit);

    /// <param name="failure">The step fails with this, and is not sent.</param>
    public Task StepAsync(Exception? failure = null)
    {
        var gate = resumed;
        (Next, waiting, resumed) = ("", NewSignal(), NewSignal());
        if (failure is null)
        {
            gate.SetResult();
        }
        else
        {
            gate.SetException(failure);
        }
        return PauseAsync();
    }

    /// <summary>Its task ends. Its next step is on its way, and arrives with <see cref="StepAsync"/>.</summary>
    public void Die()
    {
        process.Kill();
        killed.TrySetResult();
        lasting.ForEach(client => client.Dispose());
    }

    public async Task WaitAsync(string step)
    {
        var gate = resumed;
        Next = step;
        waiting.TrySetResult();
        await gate.Task;
    }

    public override string ToString() => $"{DiskRunner.SequenceOf(request)} {NameOf(request)} on {host.HostName}";

    public static string? NameOf(GuestRequest request) => request switch
    {
        SnapshotGuestRequest snapshot => snapshot.Name,
        RevertGuestRequest revert => revert.Snapshot,
        DeleteGuestSnapshotRequest merge => merge.Snapshot,
        _ => null,
    };

    static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Reads of the pool, and the questions that go to all hosts at once, pass without a wait.</summary>
    bool IsStep(string step)
    {
        bool Has(string text) => step.Contains(text, StringComparison.Ordinal);

        // Its own node only redirects a change.
        var isForSpm = step.EndsWith($" at {host.SpmUrl}", StringComparison.Ordinal);
        if (request is HoldGuestRequest)
        {
            hasUploaded |= Has("POST /v1/uploads");
            return isForSpm && (Has("POST /v1/uploads") || Has("/finish")) || hasUploaded && Has("/definition-steps");
        }
        if (Has("GET "))
        {
            return Has(Follows) && !Has("wait=0 ");
        }
        return Has("CALL ") ? !Has("CALL Renewing") : isForSpm && !Has("steps");
    }

    async Task WorkAsync(Func<Task> operation)
    {
        try
        {
            await process.RunAsync(_ => operation());
        }
        catch (Exception failed)
        {
            Failure = failed;
            throw;
        }
        finally
        {
            ended.SetResult();
        }
    }
}
