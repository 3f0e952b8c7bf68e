namespace OvirtSpm.Storage.Block.Power;

static class LastWrites
{
    /// <summary>R59: lets the writes land that had left a host. Storage that stays slow must not keep its guests down for good.</summary>
    public static async Task AwaitAsync(LeaseKeeper keeper, int host, TimeSpan ioTimeout, TimeProvider clock)
    {
        var (time, endedAt) = (new PromptTime(), clock.GetElapsedTime(0));
        while (clock.GetElapsedTime(0) - endedAt < LeaseTiming.ExpiryOf(ioTimeout))
        {
            var askedAt = clock.GetElapsedTime(0);
            var sector = await keeper.PeekAsync(host);
            time.NoteRead(askedAt, clock.GetElapsedTime(0), isSound: sector is not null);
            if (time.After(endedAt) >= OffProof.SettleTime(ioTimeout))
            {
                return;
            }
            await Pause.ForAsync(LeaseTiming.RenewalPause, clock, CancellationToken.None);
        }
    }
}
