namespace OvirtSpm.Node.LeaseService;

/// <summary>Supervises a command that runs under a lease, and stops it before the lease expires.</summary>
sealed class HoldSupervision(IHeldLease lease, IHeldCommand command, TimeProvider clock, Action<string> report)
{
    static readonly TimeSpan KillAgain = TimeSpan.FromMilliseconds(50);

    long? terminatedAt;

    /// <param name="stop">Sends SIGTERM to the command. The lease is held until the command has exited.</param>
    /// <returns>The command's exit code; null if it was stopped because the lease could not be kept.</returns>
    public async Task<int?> RunAsync(CancellationToken stop)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var asking = stop.Register(() => ended.TrySetResult());
        var lost = false;
        var asked = false;
        while (!command.Exited.IsCompleted)
        {
            // Never cache the margin: after a suspend, it may already be negative.
            var margin = lease.Margin is var left && left > TimeSpan.Zero ? left : TimeSpan.Zero;
            var step = lease.Lost.IsCompleted || GraceIsOver() ? HoldStep.Kill : HoldPlan.Decide(margin, lease.IoTimeout);
            if (step == HoldStep.Kill)
            {
                // Kill before printing, because writing to a full pipe would block.
                command.Kill();
                if (!lost)
                {
                    lost = true;
                    report(lease.Lost.IsCompleted ? await lease.Lost : $"the lease '{lease.Name}' has {margin.TotalSeconds:0.0} s left");
                }
                while (!command.Exited.IsCompleted)
                {
                    // Also kill the processes that the command forked in the meantime.
                    command.Kill();
                    await Task.WhenAny(command.Exited, Task.Delay(KillAgain, clock));
                }
                break;
            }
            if (lease.ExpiresAt is { Ticks: > 0 } expires)
            {
                command.ArmKillTimer(expires - HoldPlan.KillSelfAt(lease.IoTimeout));
            }
            if (step == HoldStep.Terminate && !lost)
            {
                lost = true;
                Terminate();
                report($"the lease '{lease.Name}' could not be renewed and has {margin.TotalSeconds:0.0} s left; "
                    + $"the command is signalled to exit, and killed at {HoldPlan.KillAt(lease.IoTimeout).TotalSeconds:0.0} s");
            }
            if (stop.IsCancellationRequested && !asked)
            {
                asked = true;
                command.Terminate();
            }
            var delay = Task.Delay(HoldPlan.NextCheck(margin, lease.IoTimeout), clock);
            await (asked ? Task.WhenAny(command.Exited, lease.Lost, delay) : Task.WhenAny(command.Exited, lease.Lost, delay, ended.Task));
        }
        // R8: this throws if the command's processes may still be running, even after the lease was lost. The lease must then not be
        // released.
        var code = await command.Exited;
        return lost ? null : code;
    }

    bool GraceIsOver() => terminatedAt is { } at && clock.GetElapsedTime(at) >= HoldPlan.Grace(lease.IoTimeout);

    void Terminate()
    {
        terminatedAt = clock.GetTimestamp();
        command.Terminate();
    }
}
