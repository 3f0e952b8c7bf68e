namespace OvirtSpm.Leases.Resource;

/// <summary>The result of releasing a resource.</summary>
public abstract record ReleaseOutcome
{
    private ReleaseOutcome()
    {
    }

    /// <summary>A description for use inside messages.</summary>
    public sealed override string ToString() => this switch
    {
        Released => "it is free",
        NotHeld => "it was not held",
        WriteOutstanding waiting => waiting.Text,
        LostHostId lost => lost.Text,
        LeaderChanged changed => changed.Text,
        IoFailed failed => failed.Text,
        _ => throw new InvalidOperationException("a closed set of outcomes"),
    };

    /// <param name="ByVoteOnly">
    /// Another host wrote the leader record, so the release is recorded only in our vote. Readers check that, too.
    /// </param>
    public sealed record Released(bool ByVoteOnly) : ReleaseOutcome;

    public sealed record NotHeld : ReleaseOutcome;

    /// <summary>R8: an earlier write to the lease's sectors is still in flight, so nothing was released.</summary>
    public sealed record WriteOutstanding(string Text) : ReleaseOutcome;

    /// <summary>Our deadline passed: nothing may be written any more, the lease is left to expire.</summary>
    public sealed record LostHostId(string Text) : ReleaseOutcome;

    /// <summary>The leader record is not the one we committed; it was left alone.</summary>
    public sealed record LeaderChanged(string Text) : ReleaseOutcome;

    public sealed record IoFailed(string Text) : ReleaseOutcome;
}
