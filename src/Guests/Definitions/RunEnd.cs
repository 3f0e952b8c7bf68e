using System.Text.Json;
using OvirtSpm.Guests.Libvirt;

namespace OvirtSpm.Guests.Definitions;

/// <summary>H29: how a run has ended on this host. The file outlasts a reboot, and stays until the record has the end.</summary>
/// <param name="Reason">libvirt's word for it; null if its log has none.</param>
sealed record RunEnd(Guid Run, Guid Boot, string? Reason, bool IsHostStopping)
{
    public const string Migrated = "migrated", Shutdown = "shutdown";

    /// <summary>The reason of a start whose QEMU has never run. libvirt does not tell that from a later failure.</summary>
    public const string NotStarted = "not started";

    public bool IsCrash() => Reason is "crashed" or "daemon" or "failed";

    /// <summary>Runs in the hook's process before it calls a node, so that nothing is lost while the node is down.</summary>
    public static void Note(GuestFolder folder, DomainXml guest, Guid boot, Func<bool> isHostStopping)
    {
        if (HostRun.Read(folder, guest.Uuid, boot) is { } run && run.Boot == boot && !folder.IsStarting(guest.Name)
            && Read(folder, guest.Uuid, run)?.Reason is null)
        {
            new RunEnd(run.Id, boot, LibvirtLog.ReasonOfEnd(folder.Root, guest.Name), isHostStopping()).Write(folder, guest.Uuid);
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
            var end = folder.Read(FileOf(guest)) is { } json ? JsonSerializer.Deserialize<RunEnd>(json, WireJson.Options) : null;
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

    public void Write(GuestFolder folder, Guid guest) => folder.Write(FileOf(guest), JsonSerializer.Serialize(this, WireJson.Options));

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
            return Reason == "saved" ? DownCause.Saved : DownCause.WithHost;
        }
        if (IsHostStopping || Reason is Shutdown or "destroyed" or "saved" or "from snapshot")
        {
            return null;
        }
        return IsCrash() ? DownCause.Crashed : DownCause.Unknown;
    }

    static string FileOf(Guid guest) => $".{guest}.end";
}
