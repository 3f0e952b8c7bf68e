using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Storage.Block.Power;

/// <summary>What <see cref="OffWatch"/> knows about one boot of another host. Only its loop changes this.</summary>
sealed class WatchedHost(HostRecord record, TimeSpan now)
{
    (ulong Generation, ulong Timestamp) seen;
    ulong beatingGeneration;

    public HostRecord Record { get; private set; } = record;

    public PromptTime Time { get; } = new();

    public OffProof Proof { get; private set; } = new(now);

    public IReadOnlyList<LevelWitness> Levels { get; private set; } = [];

    /// <summary>R58: the present generation has promised to renew every second.</summary>
    public bool Beats => beatingGeneration == Record.Generation;

    /// <summary>R64: the generation that beats has promised that its networks are separate.</summary>
    public bool HasSeparateNetworks { get; private set; }

    /// <summary>When a read last showed a change of its host id.</summary>
    public TimeSpan RenewedAt { get; private set; }

    /// <summary>When the fence files and the promise were last read.</summary>
    public TimeSpan? ReviewedAt { get; private set; }

    /// <summary>The running call of an agent. Its result is what the loop has to note.</summary>
    public Task<Action>? Asking { get; set; }

    public (Task<HostSign> Sign, OffProof For, TimeSpan StartedAt)? Probing { get; set; }

    public TimeSpan? ProbedAt { get; set; }

    public bool IsUnchanged(LeaderRecord? sector) => (sector?.OwnerGeneration, sector?.Timestamp) == seen;

    /// <returns>Whether the host has renewed its host id since the last read.</returns>
    public bool Observe(HostRecord current, LeaderRecord sector, TimeSpan answeredAt)
    {
        if (IsUnchanged(sector))
        {
            return false;
        }
        (Record, seen) = (current, (sector.OwnerGeneration, sector.Timestamp));
        RenewedAt = answeredAt;
        NoteLife(answeredAt);
        foreach (var level in Levels)
        {
            level.NoteRenewal();
        }
        return true;
    }

    public void NoteLife(TimeSpan at) => Proof = new(at);

    /// <summary>The silence before the promise was read does not count under it.</summary>
    public void NotePromise(TimeSpan at, bool hasSeparateNetworks)
    {
        (beatingGeneration, HasSeparateNetworks) = (Record.Generation, hasSeparateNetworks);
        NoteLife(at);
    }

    /// <summary>R64: whether this host's own signs are those of a hang. The other hosts must be well too.</summary>
    public bool SeemsHung(TimeSpan ioTimeout)
    {
        // A host that has answered a probe has a later proof.
        var isSilent = Proof.Since == RenewedAt && Proof.FailedProbe == HostSign.Silent;
        return Beats && HasSeparateNetworks && isSilent && Proof.Powered is not null && Time.IsUnbrokenSince(RenewedAt)
            && Time.After(RenewedAt) > LeaseTiming.BeatWatchTime(ioTimeout);
    }

    /// <summary>R60: a level whose files have changed loses what it has reported.</summary>
    /// <param name="delay">Until such a level is asked.</param>
    public void Review(IEnumerable<IPowerLevel> levels, TimeSpan at, TimeSpan delay)
    {
        List<LevelWitness> current = [];
        foreach (var level in levels)
        {
            var settings = SettingsOf(level);
            var known = Levels.FirstOrDefault(one => one.Level.Number == level.Number && one.Settings == settings);
            current.Add(known ?? new(level, settings, at + delay));
        }
        (Levels, ReviewedAt) = (current, at);
    }

    /// <returns>Null if the files cannot be used.</returns>
    public static string? SettingsOf(IPowerLevel level)
    {
        try
        {
            return level.ReadSettings();
        }
        catch (Refusal)
        {
            return null;
        }
    }
}
