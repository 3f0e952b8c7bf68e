using Microsoft.Extensions.Logging;
using OvirtSpm.Guests.Restarts;

namespace OvirtSpm.Node.Hosting;

/// <summary>R65: on the SPM's request, a host that has lost its storage ends its use of the domain until its next boot.</summary>
/// <param name="store">Null where the host cannot withdraw.</param>
sealed class Withdrawal(Membership membership, IHostedPool volumes, IWithdrawalStore? store, TimeProvider clock, ILogger log)
{
    static readonly TimeSpan ReadLimit = TimeSpan.FromSeconds(2), DrainLimit = TimeSpan.FromSeconds(8), Retry = TimeSpan.FromSeconds(1);

    readonly IControlArea area = membership.ControlArea;
    readonly SemaphoreSlim deciding = new(1);
    readonly SharedRun<Task<bool>> reading = new();
    readonly TaskCompletionSource ended = new();
    volatile WithdrawalRecord? record;

    /// <summary>Null on a node without guests.</summary>
    public WithdrawnGuests? Guests { get; set; }

    /// <summary>The state and the way on; null unless this boot has withdrawn.</summary>
    public string? Problem => area.Halt.IsWithdrawal ? Advice.Withdrawn(membership.Identity.Name) : null;

    /// <summary>Call this before any volume is restored: the SPM may not have committed its tag yet.</summary>
    public void Restore()
    {
        if (store?.Read() is { } kept && kept.Boot == membership.Identity.BootId)
        {
            record = kept;
            area.Halt.Withdraw();
        }
    }

    /// <summary>Completes a withdrawal, even if the SPM has given up. Call this once the former process's writes have ended.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        await ((Task)area.Halt.Raised).WaitAsync(stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (Problem is not { } problem)
        {
            return;
        }
        log.Error(problem);
        while (!await TryEndGuestsAsync())
        {
            await Pause.ForAsync(Retry, clock, stop);
            if (stop.IsCancellationRequested)
            {
                return;
            }
        }
        await area.WhenAllWritesReturnedAsync();
        ended.SetResult();
    }

    public async Task<WithdrawReply> WithdrawAsync(WithdrawRequest request)
    {
        if (request.Boot != membership.Identity.BootId)
        {
            return Refused("it has booted since");
        }
        if (await BeginAsync(request) is { } refusal)
        {
            return refusal;
        }
        await Task.WhenAny(ended.Task, Task.Delay(DrainLimit, clock));
        return ended.Task.IsCompleted ? new(Withdrawn: true) { Stops = record!.Stops } : Refused("one of its writes has not returned yet");
    }

    static WithdrawReply Refused(string why) => new(Withdrawn: false, why);

    /// <returns>Null once the withdrawal is recorded.</returns>
    async Task<WithdrawReply?> BeginAsync(WithdrawRequest request)
    {
        using var turn = await deciding.EnterAsync();
        if (area.Halt.IsWithdrawal)
        {
            return null;
        }
        if (store is null || !membership.HasSector || area.Halt.IsRaised)
        {
            return Refused("its node is not serving this domain");
        }
        if (request.Guests is { } endable && Guests is not null && await Guests.WhyNotAsync(endable) is { } others)
        {
            return Refused(others);
        }
        // The read comes last, because the paths may return at any time.
        var read = reading.Join(TryReadAsync);
        await Task.WhenAny(read, Task.Delay(ReadLimit, clock));
        if (!read.IsCompleted)
        {
            return Refused("its requests are still queued, so its guests may resume. The multipath setting no_path_retry limits that time");
        }
        if (await read)
        {
            return Refused("it can reach its storage") with { HasStorage = true };
        }
        if (request.Guests is not null && (membership.IsValid || membership.Generation == 0))
        {
            return Refused("its host id has not expired");
        }
        try
        {
            Keep(new(request.Boot, Guests?.FindStops() ?? []));
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            return Refused($"it cannot record that: {failed.Message}");
        }
        area.Halt.Withdraw();
        return null;
    }

    void Keep(WithdrawalRecord next)
    {
        store!.Write(next);
        record = next;
    }

    async Task<bool> TryReadAsync()
    {
        try
        {
            await area.Ids.ReadAsync(0, new byte[area.SectorSize]);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <returns>False if the call must be repeated.</returns>
    async Task<bool> TryEndGuestsAsync()
    {
        // A plain QEMU is not killed, and another one may not die, so only the cut-off ends the writes.
        var (cutting, killing) = (TryAsync(volumes.CutOffAsync), TryAsync(() => Task.FromResult(TryKill())));
        return (await Task.WhenAll(cutting, killing)).All(isDone => isDone);
    }

    bool TryKill()
    {
        if (!record!.HasKilled && Guests?.TryKillWriters() != false)
        {
            Keep(record with { HasKilled = true });
        }
        return record.HasKilled;
    }

    async Task<bool> TryAsync(Func<Task<bool>> step)
    {
        try
        {
            return await step();
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            log.Warn($"the withdrawal is not complete yet: {failed.Message}");
            return false;
        }
    }
}
