namespace OvirtSpm.Guests.Restarts;

/// <summary>Warns beforehand if marked guests could not be restarted.</summary>
sealed class ReadinessWatch(LiveHost host, RestartSurvey survey, HostRoom room)
{
    /// <summary>A node that restarts is away for less than this, and causes no warning.</summary>
    static readonly TimeSpan Absence = TimeSpan.FromMinutes(5);

    Dictionary<int, long> absentSince = [];

    public IReadOnlyList<WarningReply> Warnings { get; private set; } = [];

    /// <summary>The guests that would not be restarted, without the grace for absent hosts; null unless this is the SPM.</summary>
    public int? Unrestartable { get => host.Leader() is LeaderRoute.Here ? field : null; private set; }

    public async Task StepAsync()
    {
        (var ofPool, Unrestartable) = host.Leader() is LeaderRoute.Here ? await CheckPoolAsync() : ([], null);
        string[] ofHost = room.Rival is { } rival
            ? [$"\"restartGuests\" has no effect on '{host.Membership.Identity.Name}', because {rival}. Remove that setting"] : [];
        var warning = new WarningReply(WarningReply.Care, "") { Code = ProblemCode.RestartUnready };
        Warnings = [.. ofPool.Concat(ofHost).Select(text => warning with { Text = text })];
    }

    async Task<(IReadOnlyList<string> Texts, int? Guests)> CheckPoolAsync()
    {
        if (await survey.ReadForReadinessAsync() is not { } site)
        {
            return ([], 0);
        }
        var now = host.Clock.GetTimestamp();
        absentSince = site.Hosts.Where(member => member.Room is null)
            .ToDictionary(member => member.Id, member => absentSince.GetValueOrDefault(member.Id, now));
        // Until then, such a host is presumed to have room for all guests.
        HostStanding Presumed(HostStanding member) =>
            absentSince.TryGetValue(member.Id, out var since) && host.Clock.GetElapsedTime(since) < Absence
                ? member with { Presence = Presence.Renewing, Room = new(long.MaxValue / 2) } : member;
        return ([.. RestartReadiness.Of(site with { Hosts = [.. site.Hosts.Select(Presumed)] })], RestartReadiness.Count(site));
    }
}
