namespace OvirtSpm.Guests.Restarts;

enum Standing { Running, Stopped, Stopping, Down, Unknown }

/// <summary>What a guest does, compared with what its record wants. The restarts, health and the lists all use this judgement.</summary>
/// <param name="What">Follows the guest's name in a sentence. Empty if the guest is as it is wanted.</param>
sealed record GuestStanding(Standing State, string What = "")
{
    /// <summary>H29: whether the run is proven to have failed. A guest that is down without it needs a fence first.</summary>
    public bool HasEvidence { get; init; }

    /// <summary>One of <see cref="GuestStates"/>. A guest that may be restarted elsewhere is not always known to be down.</summary>
    public string Shown { get; init; } = GuestStates.Unknown;

    /// <summary>The host that no longer renews its host id, and may still run the guest.</summary>
    public HostStanding? QuietHost { get; init; }

    /// <summary>It depends only on its arguments.</summary>
    public static GuestStanding Of(WantedGuest guest, RestartSite site)
    {
        if (!guest.IsOpen)
        {
            return OfClosedRun(guest);
        }
        // A writer that is missing from the table of hosts has joined since that was read.
        var holders = guest.Writers?.Select(name => site.Find(name) ?? new(0, name, "", Presence.Renewing))
            ?? site.Hosts.Where(host => host.Name == guest.Host);
        var runner = holders.Where(host => MayRun(guest, host)).MinBy(host => host.Presence);
        if (guest.IsStopWanted)
        {
            return runner is null ? new(Standing.Stopped) : new(Standing.Stopping, $"should be off, but may still run on '{runner.Name}'");
        }
        if (guest.Answer?.Outcome == RestartOutcome.Needless)
        {
            return new(Standing.Running);
        }
        // If all disks are in other domains, only the host's answer tells.
        var isDenied = guest is { Writers: null, Answer: not null };
        return runner is null || isDenied ? OfLostRun(guest, site) : OfRunner(runner);
    }

    /// <returns>Null unless a host that renews its host id has begun an attempt, whose run has not begun yet.</returns>
    public static string? RestarterOf(WantedGuest guest, RestartSite site) =>
        guest is { IsStartedByPool: true, Attempts: [.., var last] } && last.Run == guest.Run
        && RestartAttempt.IsTooSoon(guest.Attempts, site.Now) && site.Find(last.Host)?.Presence == Presence.Renewing ? last.Host : null;

    /// <summary>H20: whether a host that has a guest's disks may still be running that guest.</summary>
    public static bool MayRun(WantedGuest guest, HostStanding holder) => holder switch
    {
        { Presence: Presence.Renewing } => true,
        { IsGone: true } => false,
        { Presence: Presence.Silent } => holder.ShowsLife,
        // In a directory, the entries of a host that was powered off after its node had stopped outlast later runs.
        _ => holder.Name == guest.Host,
    };

    static GuestStanding OfClosedRun(WantedGuest guest) => guest.Down switch
    {
        DownCause.Crashed => Failed($"has crashed on '{guest.Host}'"),
        DownCause.Rebooted => Failed($"has ended its run on '{guest.Host}' with a reboot"),
        DownCause.WithHost => Failed($"has been off since '{guest.Host}' shut down"),
        DownCause.Saved => Failed($"has been saved since '{guest.Host}' shut down"),
        _ => new(Standing.Unknown, $"has ended on '{guest.Host}' for an unknown reason") { Shown = GuestStates.Interrupted },
    };

    static GuestStanding OfRunner(HostStanding runner) => runner switch
    {
        { Presence: Presence.Renewing } or { Presence: Presence.Left, ShowsLife: true } => new(Standing.Running),
        { Presence: Presence.Left } => new(Standing.Unknown, $"may be down, because the node of '{runner.Name}' is stopped")
        {
            QuietHost = runner,
        },
        _ => new(Standing.Unknown, $"may be down, because '{runner.Name}' no longer renews its host id") { QuietHost = runner },
    };

    /// <summary>H29: free disks are no evidence, because a host releases them even if it cannot save a stop.</summary>
    static GuestStanding OfLostRun(WantedGuest guest, RestartSite site)
    {
        var last = site.Find(guest.Host);
        var isSilent = last is { Presence: Presence.Silent, ShowsLife: false };
        var failure = Failed($"is down after a failure of '{guest.Host}'");
        if (last is null or { IsGone: true } || guest.Answer is not null)
        {
            return failure;
        }
        if (last.Presence == Presence.Renewing)
        {
            return new(Standing.Unknown, $"was interrupted on '{guest.Host}', which has recorded no stop") { Shown = failure.Shown };
        }
        // Its QEMU may outlive the host's node, storage and network.
        var shown = last.IsOff ? failure : OfRunner(last with { ShowsLife = false });
        var isLost = isSilent && (site.AreFiles || guest.Writers?.Contains(guest.Host) != false);
        return new(isLost ? Standing.Down : Standing.Unknown, shown.What) { Shown = shown.Shown, HasEvidence = isLost && site.AreFiles };
    }

    static GuestStanding Failed(string what) => new(Standing.Down, what) { HasEvidence = true, Shown = GuestStates.Interrupted };
}
