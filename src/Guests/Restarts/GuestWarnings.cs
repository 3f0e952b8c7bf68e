namespace OvirtSpm.Guests.Restarts;

/// <summary>Words the problem of each guest that is not as it is wanted, with its remedy.</summary>
static class GuestWarnings
{
    public static readonly TimeSpan ShutdownTime = TimeSpan.FromMinutes(2);

    /// <summary>A host that has just joined answers, and saves the end that it has noted, within this time.</summary>
    static readonly TimeSpan AnswerTime = TimeSpan.FromMinutes(1);

    /// <returns>Null if there is nothing to report yet, or another problem covers the guest.</returns>
    public static WarningReply? Of(RestartDecision decision, RestartSite site)
    {
        var (guest, standing) = (decision.Guest, decision.Standing);
        var (opening, word) = ($"guest '{guest.Name}' {standing.What}", Shell.Guest(guest.Name, guest.Guest));
        var warning = new WarningReply(guest.IsMarked ? WarningReply.Bad : WarningReply.Care, "")
        {
            Code = ProblemCode.GuestInterrupted, Guest = guest.Name, State = standing.Shown, Cause = $"it {standing.What}",
        };
        if (decision.StartsOn is { } target)
        {
            return warning with
            {
                Level = WarningReply.Care, State = GuestStates.Restarting, Cause = $"it is being restarted on '{target}'",
                Text = $"guest '{guest.Name}' is being restarted on '{target}'",
            };
        }
        if (standing.State == Standing.Stopping)
        {
            return guest.DownFor < ShutdownTime ? null : warning with
            {
                Level = WarningReply.Care, Code = ProblemCode.Guest, State = null,
                Text = $"{opening}. Cut its power with 'spm guest stop {word} --force', or cancel the stop with "
                    + $"'spm guest start {word}' there",
            };
        }
        if (decision.Why is { } why)
        {
            return warning with { Text = $"{opening}. It is not restarted now: {why.TrimEnd('.')}" };
        }
        // The problem of a silent host already names the disks of its unmarked guests.
        var isOnSilentHost = standing.QuietHost is not { Presence: Presence.Left } && (guest.Writers ?? [guest.Host]).Contains(guest.Host);
        if (!guest.IsMarked && guest.IsOpen && isOnSilentHost)
        {
            return null;
        }
        if (standing.QuietHost is { } quiet)
        {
            return OfQuietHost(warning with { Text = opening }, quiet, site);
        }
        if (guest is { IsMarked: true, IsOpen: true } && guest.DownFor < AnswerTime)
        {
            return null;
        }
        return warning with { Text = $"{opening}. {Remedy(guest)}" };
    }

    static string Remedy(WantedGuest guest)
    {
        var word = Shell.Guest(guest.Name, guest.Guest);
        var start = guest.Outside is { } drive
            ? $"Its newest data is not in the pool, but in {drive}. {OutsideData.Advice(guest.Name, guest.Host, drive)}"
            : $"Start it with 'spm guest start {word}'";
        return $"{start}. If it should stay off, run 'spm guest stop {word}'";
    }

    static WarningReply OfQuietHost(WarningReply warning, HostStanding quiet, RestartSite site)
    {
        if (!quiet.ShowsLife)
        {
            return warning with { Text = $"{warning.Text}, and that machine does not answer. {Advice.ReleaseHost(quiet.Name)}" };
        }
        var remedy = site.AreFiles
            ? $"start it on another host with 'spm guest start {Shell.Name(warning.Guest!)}'"
            : $"'spm host fence {Shell.Word(quiet.Name)}' resets that host, and its marked guests restart";
        return warning with
        {
            Level = WarningReply.Care, Code = ProblemCode.HostLost,
            Text = $"{warning.Text}. It is not restarted, because that host is still on. If the guest does not run there, {remedy}",
        };
    }
}
