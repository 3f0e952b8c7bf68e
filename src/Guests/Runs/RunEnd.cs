using System.Text.Json;

namespace OvirtSpm.Guests.Runs;

/// <summary>H29: how a run has ended on this host. The file outlasts a reboot, and stays until the record has the end.</summary>
/// <param name="Reason">libvirt's word for it; null if its log has none.</param>
sealed record RunEnd(Guid Run, Guid Boot, string? Reason, bool IsHostStopping)
{
    public const string Migrated = "migrated", Shutdown = "shutdown", Saved = "saved";

    /// <summary>The reason of a start whose QEMU has never run. libvirt does not tell that from a later failure.</summary>
    public const string NotStarted = "not started";

    /// <summary>The reason of a run that has ended instead of rebooting. libvirt calls that a shutdown.</summary>
    public const string Rebooted = "rebooted";

    /// <summary>The run would also have ended like this at a reboot, as virt-install's first run does, and QEMU was not heard.</summary>
    public bool MayBeReboot { get; init; }

    /// <summary>The guest was saved with <c>virsh save</c>, into a file of which libvirt keeps no record.</summary>
    public bool HasOwnSaveFile { get; init; }

    public bool IsCrash() => Reason is "crashed" or "daemon" or "failed";

    /// <summary>Runs in the hook's process before it calls a node, so that nothing is lost while the node is down.</summary>
    /// <param name="guest">The XML with which the guest has run.</param>
    /// <param name="told">The hook's last argument, which is the reason from libvirt 10.5 on.</param>
    public static void Note(GuestFolder folder, DomainXml guest, Guid boot, Func<bool> isHostStopping, string? told = null)
    {
        if (HostRun.Read(folder, guest.Uuid, boot) is { } run && run.Boot == boot && !folder.IsStarting(guest.Name)
            && Read(folder, guest.Uuid, run)?.Reason is null)
        {
            // The log lacks the reason if virtlogd has stopped first.
            var reason = told is null or "-" or "unknown" ? LibvirtLog.ReasonOfEnd(folder.Root, guest.Name) : told.Replace('-', ' ');
            var end = new RunEnd(run.Id, boot, reason, isHostStopping())
            {
                MayBeReboot = reason == Shutdown && (string?)guest.Root.Element("on_reboot") == "destroy",
                HasOwnSaveFile = reason == Saved && !folder.HasManagedSave(guest.Name),
            };
            end.Write(folder, guest.Uuid);
        }
    }

    /// <summary>G13: for a run that had yielded its disks, and so has ended without a note.</summary>
    public static void NoteCrash(GuestFolder folder, Guid guest, Guid boot)
    {
        if (HostRun.Read(folder, guest, boot) is { Phase: RunPhase.Ended } run && run.Boot == boot)
        {
            new RunEnd(run.Id, boot, "crashed", IsHostStopping: false).Write(folder, guest);
        }
    }

    public static RunEnd? Read(GuestFolder folder, Guid guest, HostRun run)
    {
        if (run.HasUnsavedStop)
        {
            return new(run.Id, run.Boot, Shutdown, IsHostStopping: false);
        }
        try
        {
            var end = folder.Read(FileOf(guest)) is { } json ? JsonSerializer.Deserialize(json, RunJson.Stored.RunEnd) : null;
            return end?.Run == run.Id ? end : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public static void Delete(GuestFolder folder, Guid guest)
    {
        if (Directory.Exists(folder.Location))
        {
            folder.Delete(FileOf(guest));
        }
    }

    public void Write(GuestFolder folder, Guid guest) =>
        folder.Write(FileOf(guest), JsonSerializer.Serialize(this, RunJson.Stored.RunEnd));

    /// <param name="reason">The reason of QEMU's SHUTDOWN event; null if that was missed.</param>
    public RunEnd WithQemusReason(string? reason)
    {
        if (Reason != Shutdown || reason is null)
        {
            return this;
        }
        return this with { Reason = reason == "guest-reset" ? Rebooted : Shutdown, MayBeReboot = false };
    }

    /// <returns>The <see cref="DownCause"/>; null if the guest was stopped on purpose.</returns>
    public string? DownCauseOf(bool isMarked)
    {
        if (Reason is NotStarted or Migrated)
        {
            return null;
        }
        // libvirt-guests shuts down or saves a guest as a user would.
        if (IsHostStopping && isMarked)
        {
            return Reason == Saved ? DownCause.Saved : DownCause.WithHost;
        }
        if (IsHostStopping || !MayBeReboot && Reason is Shutdown or "destroyed" or Saved or "from snapshot")
        {
            return null;
        }
        if (Reason == Rebooted)
        {
            return DownCause.Rebooted;
        }
        return IsCrash() ? DownCause.Crashed : DownCause.Unknown;
    }

    static string FileOf(Guid guest) => $".{guest}.end";
}
