namespace OvirtSpm.Guests.Live;

/// <summary>Freezes a guest's file systems around a point-in-time operation, and thaws them even if it fails.</summary>
/// <remarks>A guest's software must not hold up a task, so each wait has a limit. <see cref="OwedThaws"/> does the rest.</remarks>
sealed class Quiescence(LiveHost host, GuestTask task, IGuestAgent agent)
{
    /// <summary>Windows can need tens of seconds to quiesce its applications.</summary>
    public static readonly TimeSpan FreezeLimit = TimeSpan.FromSeconds(60);

    static readonly TimeSpan ThawLimit = TimeSpan.FromSeconds(10), Poll = TimeSpan.FromMilliseconds(100), Slow = TimeSpan.FromSeconds(2);

    string Guest => task.Note.Guest;

    public static string Checked(string? mode) =>
        (mode ?? "try").Trim().ToLowerInvariant() is ("off" or "try" or "must") and var known ? known
        : throw Refusal.Invalid("quiesce must be 'off', 'try' or 'must'.");

    /// <summary>Skips the operation if the task is cancelled before it.</summary>
    /// <param name="runStatus">Queries QEMU's run state.</param>
    /// <param name="last">Runs after the freeze, immediately before <paramref name="moment"/>.</param>
    public async Task RunAsync(string mode, Func<Task<string>> runStatus, Func<Task> moment, Func<Task>? last = null)
    {
        Lapse? lapse;
        Refusal? thawError;
        long beforeFreeze;
        try
        {
            await host.AwaitSpmAsync();
            beforeFreeze = host.Clock.GetTimestamp();
            lapse = mode == "off" ? new Lapse("quiescing was turned off", IsFailure: false) : await FreezeAsync(await runStatus());
            if (task.IsCancelled)
            {
                return;
            }
            if (lapse is not null && mode == "must")
            {
                throw Refusal.Conflict($"guest '{Guest}' cannot be frozen: {lapse.Why}. Nothing was changed.");
            }
            await host.AwaitSwitchableAsync(task.Note.Disks, isFrozen: lapse is null);
            await (last?.Invoke() ?? Task.CompletedTask);
            var began = host.Clock.GetTimestamp();
            await moment();
            ReportPause(began);
            Report(lapse);
        }
        finally
        {
            thawError = await ThawAsync();
        }
        if (lapse is null)
        {
            // A frozen guest's writes wait from the start of the freeze to the end of the thaw.
            ReportPause(beforeFreeze);
        }
        if (thawError is null)
        {
            return;
        }
        // Windows thaws itself after 10 s, and reports that as an error of the thaw.
        var doubt = $"the freeze may have ended early, because {thawError.Message}";
        Report(new Lapse(doubt, IsFailure: true));
        if (mode == "must")
        {
            throw Refusal.Conflict($"guest '{Guest}' was not quiesced: {doubt}.");
        }
    }

    /// <summary>Thaws the guest if the task may have frozen it. Afterwards the task owes no thaw, whatever the agent does.</summary>
    /// <returns>The error that the agent has reported, if any.</returns>
    public async Task<Refusal?> ThawAsync()
    {
        if (!task.Note.MustThaw)
        {
            return null;
        }
        var thaw = agent.ThawAsync();
        var failure = await AwaitAgentAsync(thaw, "thaw", ThawLimit);
        if (failure is not null)
        {
            Postpone(thaw);
        }
        task.SaveBestEffort(task.Note with { MustThaw = false });
        return failure as Refusal;
    }

    /// <returns>Null if the guest is frozen.</returns>
    async Task<Lapse?> FreezeAsync(string runStatus)
    {
        if (runStatus != "running")
        {
            return new Lapse("the guest was not running", IsFailure: await agent.IsPresentAsync());
        }
        if (host.Thaws.IsOwed(task.Note.Qmp))
        {
            return new Lapse("the guest agent has not completed an earlier freeze or thaw", IsFailure: true);
        }
        task.Save(task.Note with { MustThaw = true });
        var freeze = agent.FreezeAsync();
        var failure = await AwaitAgentAsync(freeze, "freeze", FreezeLimit);
        if (failure is null)
        {
            return null;
        }
        if (failure is not Refusal)
        {
            Postpone(freeze);
        }
        task.SaveBestEffort(task.Note with { MustThaw = false });
        return new Lapse(failure.Message.TrimEnd('.'), IsFailure: failure is not Refusal { Reason: IGuestAgent.Absent });
    }

    /// <returns>Null after a success, a <see cref="Refusal"/> after a definite failure, and otherwise why the outcome is unknown.</returns>
    async Task<Exception?> AwaitAgentAsync(Task call, string what, TimeSpan limit)
    {
        var began = host.Clock.GetTimestamp();
        try
        {
            while (!await call.EndsWithinAsync(Poll, host.Clock))
            {
                var waited = host.Clock.GetElapsedTime(began);
                if (waited >= limit || task.IsCancelled && waited >= Slow)
                {
                    return new IOException($"the guest agent did not complete the {what} within {waited.TotalSeconds:0} s");
                }
                if (waited >= Slow)
                {
                    task.Waits($"the agent of guest '{Guest}' has not completed the {what}. It has up to {limit.TotalSeconds:0} s.");
                }
            }
            await call;
            return null;
        }
        catch (Exception failed) when (failed is IOException or Refusal)
        {
            return failed;
        }
        finally
        {
            task.Waits(null);
        }
    }

    void Postpone(Task call) => host.Thaws.Owe(new OwedThaw(Guest, task.Note.Qmp), call);

    void ReportPause(long since) =>
        task.Status = task.Status with { PauseMilliseconds = Math.Round(host.Clock.GetElapsedTime(since).TotalMilliseconds, 1) };

    void Report(Lapse? lapse)
    {
        task.Status = task.Status with { Frozen = lapse is null, WhyNotFrozen = lapse?.Why, AgentFailed = lapse?.IsFailure == true };
        if (lapse is { IsFailure: true })
        {
            host.Log.Warn($"guest '{Guest}' was not quiesced for its {task.Noun}: {lapse.Why}");
        }
    }

    /// <summary>Why a guest was not frozen.</summary>
    /// <param name="IsFailure">The guest has an agent that should have frozen it.</param>
    sealed record Lapse(string Why, bool IsFailure);
}
