namespace OvirtSpm.Guests.Live;

/// <summary>Freezes a guest's file systems around a point-in-time operation, and thaws them even if it fails.</summary>
static class Quiescence
{
    const int MaxThawAttempts = 30;

    public static string Checked(string? mode) =>
        (mode ?? "try").Trim().ToLowerInvariant() is ("off" or "try" or "must") and var known ? known
        : throw Refusal.Invalid("quiesce must be 'off', 'try' or 'must'.");

    /// <param name="last">Runs after the freeze, immediately before <paramref name="moment"/>.</param>
    public static async Task RunAsync(
        LiveHost host, GuestTask task, IGuestControl control, string mode, Func<Task> moment, Func<Task>? last = null)
    {
        try
        {
            await host.AwaitSpmAsync();
            var isFrozen = mode != "off" && await FreezeAsync(task, control, mode);
            await host.AwaitSwitchableAsync(task.Note.Disks, isFrozen);
            await (last?.Invoke() ?? Task.CompletedTask);
            var began = host.Clock.GetTimestamp();
            await moment();
            task.Status = task.Status with
            {
                Frozen = isFrozen, PauseMilliseconds = Math.Round(host.Clock.GetElapsedTime(began).TotalMilliseconds, 1),
            };
        }
        finally
        {
            await TryThawAsync(task, control);
        }
    }

    /// <summary>
    /// Retries the thaw every second: indefinitely while the guest is paused, and <see cref="MaxThawAttempts"/> times while it runs.
    /// </summary>
    public static async Task ThawAsync(LiveHost host, GuestTask task, LiveGuest guest)
    {
        for (var attempts = 0; task.Note.MustThaw && await TryThawAsync(task, await guest.ControlAsync()) is { } why; await host.PauseAsync(TimeSpan.FromSeconds(1)))
        {
            task.Waits($"guest '{guest.Name}' may still be frozen: {why}.");
            attempts += await guest.Orders.RunStatusAsync() == "running" ? 1 : 0;
            if (attempts == MaxThawAttempts || task.IsCancelled)
            {
                task.Status = task.Status with { Remark = $"{task.Status.Waits} Send guest-fsfreeze-thaw to its agent." };
                host.Log.Warn(task.Status.Remark);
                return;
            }
        }
    }

    /// <returns>Why the guest may still be frozen; null if it is thawed.</returns>
    public static async Task<string?> TryThawAsync(GuestTask task, IGuestControl control)
    {
        try
        {
            if (task.Note.MustThaw)
            {
                await control.FreezeAsync(false);
                task.SaveBestEffort(task.Note with { MustThaw = false });
            }
            return null;
        }
        catch (Exception failed) when (failed is IOException or Refusal)
        {
            return failed.Message;
        }
    }

    static async Task<bool> FreezeAsync(GuestTask task, IGuestControl control, string mode)
    {
        task.Save(task.Note with { MustThaw = true });
        try
        {
            await control.FreezeAsync(true);
            return true;
        }
        catch (Exception failed) when (failed is IOException or Refusal)
        {
            task.SaveBestEffort(task.Note with { MustThaw = failed is IOException });
            return mode == "must"
                ? throw Refusal.Conflict($"guest '{task.Note.Guest}' cannot be frozen: {failed.Message}. Nothing was changed.") : false;
        }
    }
}
