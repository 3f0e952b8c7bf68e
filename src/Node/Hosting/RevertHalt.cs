using Microsoft.Extensions.Logging;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Node.Hosting;

/// <summary>R57: once the storage has gone back in time, keeps this host's guests from writing to it, until the node stops.</summary>
/// <param name="record">Null in the simulation.</param>
sealed class RevertHalt(IControlArea area, IHostedPool volumes, GuestService guests, RevertRecord? record, ILogger log)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    readonly Dictionary<GuestWatch, Task> pausing = [];
    readonly HashSet<GuestWatch> readers = [];

    /// <summary>Whether the guest at an address has attachments in this domain, and all of them are read-only.</summary>
    public Func<string, bool> OnlyReads { get; set; } = _ => false;

    /// <summary>The cause and the way on; null while the storage has not been reverted.</summary>
    public string? Problem => IsReverted ? Describe(area.Halt.Raised.Result) : null;

    bool IsReverted => area.Halt is { IsRaised: true, IsWithdrawal: false };

    public async Task RunAsync(BackgroundLoops loops, CancellationToken stop)
    {
        await ((Task)area.Halt.Raised).WaitAsync(stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (!IsReverted)
        {
            return;
        }
        var evidence = await area.Halt.Raised;
        record?.Write(evidence);
        log.Error(Describe(evidence));
        var abandoning = Task.CompletedTask;
        // This repeats, because a guest's monitor may connect later, and a task or an operator may resume the guest.
        await loops.EveryAsync("pausing guests", Interval, () =>
        {
            if (abandoning.IsCompleted)
            {
                abandoning = AbandonAsync().NoteDefects("closing the volumes of reverted storage");
            }
            PauseGuests(stop);
            return Task.CompletedTask;
        }, stop);
    }

    string Describe(string evidence) =>
        $"{area.Path} has gone back in time: {evidence}. This node writes nothing more to it, and keeps its guests paused, because "
        + "their memory no longer matches their disks. On every host, destroy the guests of this domain and stop its node. Revert the "
        + "storage again, to undo what was written before the nodes noticed. Then "
        + (record is null ? "" : $"run 'rm -f {Shell.Word(record.Path)}' on every host, and ") + "start the nodes. If the other "
        + "hosts already use the domain again, do not revert it, and take only the other steps on this host";

    async Task AbandonAsync()
    {
        try
        {
            await volumes.AbandonAsync();
        }
        catch (IOException failed)
        {
            log.Warn($"a volume could not be taken away from its guest: {failed.Message}");
        }
    }

    /// <summary>A guest that does not answer delays no other, and gets no second request.</summary>
    void PauseGuests(CancellationToken stop)
    {
        foreach (var (asked, watch) in guests.Watches())
        {
            if (IsReader(asked, watch))
            {
                continue;
            }
            var isBusy = pausing.GetValueOrDefault(watch) is { IsCompleted: false };
            if (!isBusy && watch.State.RunStatus == "running" && watch.Session is { } session)
            {
                pausing[watch] = PauseAsync(asked.Name, session, stop).NoteDefects("pausing a guest");
            }
        }
    }

    /// <summary>A guest that only has an ISO image here keeps running, also after that image has been detached.</summary>
    bool IsReader(WatchGuestRequest asked, GuestWatch watch)
    {
        if (OnlyReads(asked.Qmp))
        {
            readers.Add(watch);
        }
        return readers.Contains(watch) && watch.State is { Disks: [], Covered: [], VirtualBytes.Count: 0 };
    }

    async Task PauseAsync(string? guest, IGuestSession session, CancellationToken stop)
    {
        try
        {
            await session.PauseAsync(stop);
            log.Warn($"guest '{guest}' was paused, because its storage has been reverted");
        }
        catch (Exception failed) when (failed is QmpCommandException or QmpSessionException or OperationCanceledException)
        {
            log.Warn($"guest '{guest}' could not be paused: {failed.Message}");
        }
    }
}
