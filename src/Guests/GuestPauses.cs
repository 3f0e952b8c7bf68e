using System.Globalization;

namespace OvirtSpm.Guests;

/// <summary>Tells the history when a guest stops because of its storage, and when it goes on.</summary>
sealed class GuestPauses(string guest, TimeProvider clock, IPoolHistory history)
{
    long? since;

    /// <summary>Called from the guest's loop after every change.</summary>
    public void Saw(GuestState state)
    {
        var why = state.Disks.Any(disk => disk.PausedForSpace)
            ? "a disk needs space and has not been extended"
            : state.StandsOnError ? "I/O on a disk failed" : null;
        if (why is not null && since is null)
        {
            since = clock.GetTimestamp();
            history.Note(PoolEvent.Of(EventKind.Paused, $"guest '{guest}' is paused: {why}") with { Guest = guest });
        }
        else if (why is null && state.Connected && since is { } paused)
        {
            since = null;
            var seconds = Math.Round(clock.GetElapsedTime(paused).TotalSeconds, 1);
            history.Note(PoolEvent.Of(EventKind.Resumed, string.Create(CultureInfo.InvariantCulture,
                $"guest '{guest}' is no longer paused, after {seconds} s: {state.RunStatus}"))
                with { Guest = guest, Seconds = seconds });
        }
    }
}
