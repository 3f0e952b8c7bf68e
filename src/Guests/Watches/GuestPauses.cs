using System.Globalization;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Guests.Watches;

/// <summary>Records in the event log when a guest is paused because of its storage, and when it resumes.</summary>
sealed class GuestPauses(string guest, TimeProvider clock, IPoolHistory history)
{
    long? since;

    /// <summary>R45: why its storage has paused a guest, and what to do. Null if it has not.</summary>
    public static WarningReply? Warning(string guest, GuestState state)
    {
        var detail = state.Detail.Length > 0 ? $": {state.Detail}" : null;
        if (state.IsPausedOnError)
        {
            return Paused($"on a storage error{detail}");
        }
        if (!state.Connected)
        {
            return null;
        }
        var waiting = state.Disks.Where(disk => disk.PausedForSpace && disk.Phase != DiskPhase.Lost).ToList();
        if (waiting.MaxBy(disk => disk.Detail.Length) is { } full)
        {
            var cause = full.Detail.Length > 0 ? ExtendCause.Of(full.Detail, $"{full.Volume.Volume}") : null;
            var ending = cause is null ? detail ?? ". It resumes when the pending extend is granted" : $": {cause}";
            return Paused($"because volume {full.Volume.Volume} is out of space{ending}") with
            {
                Volumes = waiting.ConvertAll(disk => $"{disk.Volume.Volume}"), Cause = cause,
            };
        }
        return state.RunStatus == "io-error"
            ? Paused($"on an I/O error{detail ?? ". Check the storage of its disks outside this domain, then resume it"}")
            : null;

        WarningReply Paused(string why) =>
            new(WarningReply.Bad, $"guest '{guest}' is paused {why}") { Code = ProblemCode.GuestPaused, Guest = guest };
    }

    /// <summary>Called from the guest's loop after every change.</summary>
    public void OnChanged(GuestState state)
    {
        var why = state.IsPausedOnError ? "I/O on a disk failed" : null;
        if (state.Disks.FirstOrDefault(disk => disk.PausedForSpace) is { } full)
        {
            why = $"volume {full.Volume.Volume} needs space and has not been extended";
        }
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
