namespace OvirtSpm.Guests.Definitions;

/// <summary>Carries libvirt's autostart flag, which no definition has, to the host that restarts a guest after a failure.</summary>
sealed class AutostartFlag(GuestFolder folder)
{
    /// <summary>H26: refuses the start of a marked guest at boot, if the guest has moved on or has used up its restarts.</summary>
    public static void RefuseMarked(RegisteredGuest guest, string self)
    {
        if (guest.Record is not { } record || !RestartMark.IsIn(record))
        {
            return;
        }
        var advice = $"To start it here, run 'spm guest start {guest.Word}'";
        if (record.Host is { } last && last != self)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is not started at this host's boot, because it ran last on '{last}'. {advice}.");
        }
        if (record.IsRunning && RestartAttempt.AreExhausted(record.Restarts))
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is not started at this host's boot, because it has used up its "
                + $"{RestartAttempt.Limit} restarts. {advice}.");
        }
    }

    /// <param name="before">The guest as the pool had it before this host started it.</param>
    /// <returns>What the user has to do about the flag; null if nothing.</returns>
    public async Task<string?> FollowAsync(DefinitionReply before, string self)
    {
        if (before.Host is null || before.Host == self || before.Autostart == false || folder.HasAutostart(before.Name))
        {
            return null;
        }
        var advice = $"To start it at boot, run {Advice.EnableAutostart(before.Name)} on '{self}'";
        var wasInterrupted = before.State == DefinitionReply.Running;
        if (before.Autostart is null)
        {
            return wasInterrupted ? $"it is unknown whether guest '{before.Name}' had autostart on '{before.Host}'. {advice}" : null;
        }
        if (!wasInterrupted)
        {
            // That host may be well, and two hosts would then compete for the guest at boot.
            return $"the autostart flag of guest '{before.Name}' stays on '{before.Host}'. {advice}, and add --disable on '{before.Host}'";
        }
        try
        {
            await folder.Libvirt.EnableAutostartAsync(before.Uuid);
            return $"guest '{before.Name}' has autostart on '{self}' now. When '{before.Host}' is back, run "
                + $"{Advice.DisableAutostart(before.Name)} there";
        }
        catch (Refusal failed)
        {
            return $"guest '{before.Name}' has lost its autostart flag. {advice}: {failed.Message}";
        }
    }
}
