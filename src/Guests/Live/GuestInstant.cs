namespace OvirtSpm.Guests.Live;

/// <summary>H13: takes the instant of a snapshot or backup, alone or together with the tasks of the guest's other domains.</summary>
/// <remarks>
/// One task, the leader, pauses the guest, and takes its snapshot after all others. If the guest is still paused then, all disks match.
/// </remarks>
sealed class GuestInstant(LiveHost host, GuestTask task, LiveGuest guest, IGuestControl control)
{
    public static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(5);

    static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(10);

    /// <summary>Covers the other tasks' preparation, and the leader's freeze.</summary>
    static readonly TimeSpan LongestWait = 2 * Quiescence.FreezeLimit;

    /// <summary>Skips the operation if the task is cancelled before it.</summary>
    /// <param name="last">Runs immediately before <paramref name="moment"/>.</param>
    public async Task RunAsync(InstantRole? role, string quiesce, Func<Task> moment, Func<Task>? last = null)
    {
        var quiescence = new Quiescence(host, task, control.Agent);
        if (role is null)
        {
            await quiescence.RunAsync(quiesce, guest.Orders.RunStatusAsync, moment, last);
            return;
        }
        await host.AwaitSwitchableAsync(task.Note.Disks);
        if (!await AwaitClientAsync(stage: 1, LongestWait))
        {
            return;
        }
        if (role == InstantRole.Follower)
        {
            await TakeAsync();
            task.Status = task.Status with { Stage = 2 };
            return;
        }
        await quiescence.RunAsync(quiesce, guest.Orders.RunStatusAsync, () => WhilePausedAsync(TakeAsync));
        task.Status = task.Status with { Stage = task.IsCancelled ? task.Status.Stage : 3 };

        async Task TakeAsync()
        {
            await (last?.Invoke() ?? Task.CompletedTask);
            await moment();
        }
    }

    /// <summary>Also runs when a task settles, because its node may have died during the pause.</summary>
    public async Task ResumeAsync()
    {
        if (task.Note.HoldsInstant && await guest.Orders.RunStatusAsync() == "paused")
        {
            await control.SetRunningAsync(true);
        }
        task.SaveBestEffort(task.Note with { HoldsInstant = false });
    }

    async Task WhilePausedAsync(Func<Task> take)
    {
        try
        {
            if (await guest.Orders.RunStatusAsync() == "running")
            {
                task.Save(task.Note with { HoldsInstant = true });
                await control.SetRunningAsync(false);
            }
            await RequireStillAsync();
            if (await AwaitClientAsync(stage: 2, LongestPause))
            {
                await RequireStillAsync();
                await take();
            }
        }
        finally
        {
            await ResumeAsync();
        }
    }

    /// <summary>A node resumes a guest by itself after a storage error.</summary>
    async Task RequireStillAsync()
    {
        if (await guest.Orders.RunStatusAsync() is "running" or "io-error")
        {
            throw Refusal.Unavailable(
                $"the {task.Noun} would not show one instant, because guest '{guest.Name}' was resumed or waits for storage. Try again.");
        }
    }

    /// <returns>False if the task was cancelled.</returns>
    async Task<bool> AwaitClientAsync(int stage, TimeSpan limit)
    {
        task.Status = task.Status with { Stage = stage };
        for (var began = host.Clock.GetTimestamp(); task.Passed < stage && !task.IsCancelled; await host.PauseAsync(Poll))
        {
            if (host.Clock.GetElapsedTime(began) > limit)
            {
                throw Refusal.Unavailable($"the {task.Noun} of guest '{guest.Name}' was given up, because its other domains did not "
                    + $"take part within {limit.TotalSeconds:0} s. Try again.");
            }
        }
        return !task.IsCancelled;
    }
}
