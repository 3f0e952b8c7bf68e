namespace OvirtSpm.Storage.Block.Power;

/// <summary>R58: since when this host's reads of the storage have been prompt and frequent. Only that time counts as evidence.</summary>
/// <remarks>An array that stalls for all hosts may still complete a dead host's writes afterwards.</remarks>
sealed class PromptTime
{
    static readonly TimeSpan SlowRead = TimeSpan.FromSeconds(1), LongGap = TimeSpan.FromSeconds(3);

    TimeSpan? readAt;
    TimeSpan since, until;

    /// <param name="isSound">The read has succeeded, and nothing else speaks against the storage.</param>
    public void NoteRead(TimeSpan askedAt, TimeSpan answeredAt, bool isSound)
    {
        var isPrompt = isSound && answeredAt - askedAt <= SlowRead && askedAt - readAt <= LongGap;
        (since, until, readAt) = (isPrompt ? since : answeredAt, askedAt, answeredAt);
    }

    /// <summary>R64: whether every read from that moment on was prompt. The first read after a gap is not.</summary>
    public bool IsUnbrokenSince(TimeSpan moment) => since < moment;

    /// <summary>The time that counts between a moment and the last read.</summary>
    public TimeSpan After(TimeSpan moment) => until - (moment > since ? moment : since);
}
