namespace OvirtSpm.Guests.Migrations;

/// <summary>Judges whether a migration gets closer to its end.</summary>
/// <param name="limit">The time for the whole migration; null if it may go on for as long as it converges.</param>
sealed class Convergence(TimeSpan? limit)
{
    public const string Slow = "the guest changes its memory faster than it is copied, so QEMU slows the guest down.";

    public static readonly TimeSpan Notice = TimeSpan.FromSeconds(10), Patience = TimeSpan.FromMinutes(5);

    long least = long.MaxValue, pass;
    TimeSpan leastAt;

    public bool IsSlow { get; private set; }

    /// <summary>Why the migration should be given up; null while it may go on.</summary>
    public string? Verdict { get; private set; }

    /// <param name="now">Null if libvirt does not answer.</param>
    /// <param name="elapsed">The time since the migration began.</param>
    public void Take(CopyProgress? now, TimeSpan elapsed)
    {
        // Each later pass ends near zero, so only what is left at its beginning counts.
        if (now is { TotalBytes: > 0 } && (now.Pass <= 1 || now.Pass > pass) && now.RemainingBytes < least * 0.99)
        {
            (least, leastAt) = (now.RemainingBytes, elapsed);
        }
        if (now is { Pass: > 1 } && pass <= 1)
        {
            (least, leastAt) = (now.RemainingBytes, elapsed);
        }
        pass = now?.Pass ?? pass;
        IsSlow = pass > 2 && elapsed - leastAt >= Notice;
        var cause = pass > 2 ? "it changes its memory faster than that can be copied. Repeat the command when it is less busy"
            : "its memory was not copied in time. Check the network, or repeat the command with a longer --timeout";
        if (elapsed >= limit)
        {
            Verdict = $"after {limit.Value.TotalSeconds:0} s, because {cause}";
        }
        else if (limit is null && pass > 2 && elapsed - leastAt >= Patience)
        {
            Verdict = $"after {Patience.TotalMinutes:0} minutes without progress, because {cause}";
        }
    }
}
