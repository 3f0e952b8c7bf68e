using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Libvirt;
using OvirtSpm.Guests.Live;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Restarts;

/// <summary>H24: whether this host receives restarted guests, and how much memory it has for them.</summary>
sealed class HostRoom(LiveHost host, GuestFolder folder, RestartHost machine)
{
    const int UsablePercent = 90, LockAttempts = 500;

    static readonly TimeSpan LockPause = TimeSpan.FromMilliseconds(20);

    /// <summary>H28: why <c>restartGuests</c> has no effect; null if it has, or is not set.</summary>
    /// <remarks>The stored configuration also shows a Pacemaker that has yet to start.</remarks>
    public string? Rival
    {
        get
        {
            if (!machine.Receives)
            {
                return null;
            }
            if (Directory.Exists($"{folder.Root}/etc/pve"))
            {
                return "Proxmox VE manages its guests";
            }
            var configuration = $"{folder.Root}/var/lib/pacemaker/cib/cib.xml";
            var hasGuests = File.Exists(configuration)
                && File.ReadAllText(configuration).Contains("type=\"VirtualDomain\"", StringComparison.Ordinal);
            return hasGuests ? "Pacemaker manages its guests" : null;
        }
    }

    public RestartRoomReply Describe()
    {
        var objection = Objection();
        return new(objection is null ? FreeBytes() : 0, objection) { CanFenceSpm = CanFenceSpm() };
    }

    public string? Objection()
    {
        if (!machine.Receives)
        {
            return "its node.json lacks \"restartGuests\": true";
        }
        if (host.Membership.Preferences.Maintenance)
        {
            return "it is in maintenance mode";
        }
        return Rival ?? (folder.HasLibvirt ? null : "its libvirt is not running");
    }

    /// <summary>The guest has fitted on its last host before.</summary>
    public bool Fits(RestartNote guest) => guest.Host == host.Membership.Identity.Name || guest.MemoryBytes <= FreeBytes();

    /// <summary>Writes the guest's note if it fits. The nodes of all domains take turns, so that no memory is promised twice.</summary>
    public async Task<bool> TryReserveAsync(RestartNote guest)
    {
        await using var held = await LockAsync();
        if (!Fits(guest))
        {
            return false;
        }
        guest.Write(folder);
        return true;
    }

    bool? CanFenceSpm()
    {
        var spm = host.Node().KnownHosts().FirstOrDefault(one => one.Role == "spm" && one.HostId != host.Id);
        if (spm is null || host.Volumes.AreFiles || host.Membership.RecordOf(spm.HostId, spm.Generation) is not { } record)
        {
            return null;
        }
        return host.Volumes.Claims.CanFence(record);
    }

    long FreeBytes()
    {
        // A note is removed only after its guest runs, so reading the notes first misses no guest.
        var used = RestartNote.All(folder).ToDictionary(note => note.Guest, note => note.MemoryBytes);
        foreach (var running in LibvirtFiles.In(LibvirtFiles.RunningFolder(folder.Root), "*.xml"))
        {
            used[running.Uuid] = GuestMemory.Of(running);
        }
        return (machine.MemoryBytes() / 100 * UsablePercent) - used.Values.Sum();
    }

    async Task<FileStream> LockAsync()
    {
        var notes = folder.StartNotes;
        Directory.CreateDirectory(notes, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return LockFile.Take($"{notes}/restarts.lock");
            }
            catch (IOException) when (attempt < LockAttempts)
            {
                await host.PauseAsync(LockPause);
            }
        }
    }
}
