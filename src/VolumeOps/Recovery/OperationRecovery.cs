using System.Collections.Concurrent;
using System.Collections.Frozen;
using Microsoft.Extensions.Logging;
using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.VolumeOps.Recovery;

/// <summary>S4, C8: completes or rolls back the operations that a former SPM, or a failed request of this one, left open.</summary>
/// <remarks>
/// Recovery runs concurrently with requests; marks, map entries and volume locks keep conflicting ones out. An operation that a host's map
/// entry blocks is retried until that host returns or is confirmed dead (R11).
/// </remarks>
sealed class OperationRecovery(OperationJournal journal, PoolFence fence, IEnumerable<IRecoveryRule> rules, TimeProvider clock, ILogger log)
{
    static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    readonly FrozenDictionary<OperationKind, IRecoveryRule> rules = rules.ToFrozenDictionary(rule => rule.Kind);
    readonly ConcurrentDictionary<ulong, string> waitsFor = [];

    /// <summary>Describes each interrupted operation that cannot be recovered yet, as when a dead host holds its volume.</summary>
    public IEnumerable<string> Blocked => journal.Open
        .Select(operation => waitsFor.TryGetValue(operation.Operation, out var why) ? Waiting(operation, why) : null).OfType<string>();

    /// <summary>Runs until the term ends.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        var wakeUp = Signal();
        journal.Abandoned = () => Volatile.Read(ref wakeUp).TrySetResult();
        using var ending = stop.Register(() => Volatile.Read(ref wakeUp).TrySetResult());
        var underWay = new List<Task>();
        while (!stop.IsCancellationRequested && fence.ClosedBecause is null)
        {
            // Reset the signal before the scan, so that an operation that is abandoned during it triggers another round.
            Volatile.Write(ref wakeUp, Signal());
            underWay.RemoveAll(task => task.IsCompleted);
            underWay.AddRange(Begin(stop));
            if (journal.Open.IsEmpty && !stop.IsCancellationRequested)
            {
                await wakeUp.Task;
            }
            else
            {
                await Pause.ForAsync(RetryInterval, clock, stop);
            }
        }
        await Task.WhenAll(underWay);
    }

    /// <summary>
    /// Recovers what it can without waiting. It repeats while it makes progress, because one operation may depend on another.
    /// </summary>
    public async Task RunOnceAsync()
    {
        for (var before = int.MaxValue; journal.Open.Length is > 0 and var open && open < before; before = open)
        {
            await TryAllAsync(CancellationToken.None);
        }
    }

    /// <summary>Makes one attempt at each open operation that is not already being worked on.</summary>
    public Task TryAllAsync(CancellationToken stop) => Task.WhenAll(Begin(stop));

    /// <summary>Starts the attempts concurrently, because one of them may copy for hours.</summary>
    List<Task> Begin(CancellationToken stop) =>
        [.. journal.Open.Where(operation => !stop.IsCancellationRequested && journal.TryClaim(operation)).Select(TryAsync)];

    async Task TryAsync(JournalRecord.Begun operation)
    {
        try
        {
            var outcome = await rules[operation.Kind].EndAsync(operation);
            log.Info(
                $"{Describe(operation)} was interrupted and is now {(outcome == OperationOutcome.Done ? "completed" : "rolled back")}");
            waitsFor.TryRemove(operation.Operation, out _);
        }
        catch (Exception later)
        {
            Defects.Note(later, "the recovery of an operation");
            // Catch everything: one unrecoverable operation must not end the term of this SPM and of every successor.
            var why = later is Refusal or IOException ? later.Message : $"{later.GetType().Name}: {later.Message}";
            if (!journal.Open.Contains(operation))
            {
                log.Warn($"{Describe(operation)} was left open and is rolled back: {why}");
            }
            else if (fence.ClosedBecause is null && waitsFor.GetValueOrDefault(operation.Operation) != why)
            {
                waitsFor[operation.Operation] = why;
                log.Warn(Waiting(operation, why));
            }
        }
        finally
        {
            journal.Leave(operation);
        }
    }

    static TaskCompletionSource Signal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    static string Waiting(JournalRecord.Begun operation, string why) => $"{Describe(operation)} was interrupted and is waiting: {why}";

    static string Describe(JournalRecord.Begun operation) => operation.Kind switch
    {
        OperationKind.Create => $"the creation of volume {operation.Volume}",
        OperationKind.Remove or OperationKind.RemoveWiped => $"the deletion of volume {operation.Volume}",
        OperationKind.Merge => $"the merge of volume {operation.Volume}",
        OperationKind.Resize => $"the resize of volume {operation.Volume}",
        _ => $"the extension of volume {operation.Volume}",
    };
}
