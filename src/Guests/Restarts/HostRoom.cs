using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Restarts;

/// <summary>H24: whether this host receives restarted guests, and how much memory it has for them.</summary>
sealed class HostRoom(LiveHost host, GuestFolder folder, RestartHost machine, GuestFit fit)
{
    public const string NoFenceAgent = "a fence agent for that host is missing. Create its file in /etc/spm/fence on every other host";

    const int UsablePercent = 90, LockAttempts = 500;

    static readonly TimeSpan LockPause = TimeSpan.FromMilliseconds(20);

    /// <summary>H28: why <c>restartGuests</c> has no effect; null if it has, or is not set.</summary>
    public string? Rival => machine.Receives && folder.Manager is { } manager ? $"{manager} manages its guests" : null;

    /// <returns>Why this host could not fence another one; null if it could, or if the domain needs no fence.</returns>
    public static string? FenceProblemOf(LiveHost host, HostRecord other)
    {
        if (host.Volumes.AreFiles)
        {
            return null;
        }
        if (!host.Volumes.Claims.CanFence(other))
        {
            return NoFenceAgent;
        }
        return host.Volumes.Claims.WhyUnusable(other) is { } why ? $"a fence file for that host cannot be used: {why}" : null;
    }

    public static string TooLittle(GuestMemory memory) => $"it has too little {memory.Kind} left";

    public RestartRoomReply Describe()
    {
        var objection = Objection() ?? (fit.IsLibvirtSilent ? GuestNeed.Libvirt.Lack : null);
        var (ordinary, huge) = objection is null ? FreeBytes() : default;
        var problem = WhyNoFenceOfSpm();
        return new(ordinary, objection)
        {
            FreeHugeBytes = huge, Unfit = fit.Unfit, IsInMaintenance = host.Membership.Preferences.Maintenance,
            CanFenceSpm = problem is null, FenceProblem = problem,
        };
    }

    /// <returns>Null if this host admits the guest now.</returns>
    public async Task<string?> WhyNotAsync(DomainXml definition, RestartNote guest)
    {
        if (Objection() is { } objection)
        {
            return objection;
        }
        if (!Fits(guest))
        {
            return TooLittle(new(guest.MemoryBytes, guest.IsHuge));
        }
        return machine.IsStopping() ? "it is shutting down" : await fit.WhyNotAsync(definition, IsLastHost(guest));
    }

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

    string? Objection()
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

    bool IsLastHost(RestartNote guest) => guest.Host == host.Membership.Identity.Name;

    /// <summary>The guest has fitted on its last host before.</summary>
    bool Fits(RestartNote guest)
    {
        var (ordinary, huge) = FreeBytes();
        return IsLastHost(guest) || guest.MemoryBytes <= (guest.IsHuge ? huge : ordinary);
    }

    string? WhyNoFenceOfSpm()
    {
        var spm = host.Node().KnownHosts().FirstOrDefault(one => one.Role == "spm" && one.HostId != host.Id);
        return spm is not null && host.Membership.RecordOf(spm.HostId, spm.Generation) is { } record ? FenceProblemOf(host, record) : null;
    }

    (long Ordinary, long Huge) FreeBytes()
    {
        var load = Load();
        return (load.FreeBytes, load.FreeHugeBytes);
    }

    /// <summary>Unlike a restart, a migration does not depend on <c>restartGuests</c>.</summary>
    public async Task<FitReply> FitAsync(FitRequest request)
    {
        var missing = folder.HasLibvirt ? await fit.MissingAsync(request) : [];
        return new(LoadWith(request.Expected ?? []), host.Membership.Preferences.Maintenance, missing);
    }

    public HostLoadReply Load() => LoadWith([]);

    HostLoadReply LoadWith(IEnumerable<RunningGuestReply> expected)
    {
        if (!folder.HasLibvirt)
        {
            return new(0, 0, 0, 0, HasLibvirt: false) { Objection = Objection() };
        }
        // A note is removed only after its guest runs, so reading the notes first misses no guest.
        var used = RestartNote.All(folder).ToDictionary(note => note.Guest, note => new GuestMemory(note.MemoryBytes, note.IsHuge));
        foreach (var guest in expected)
        {
            used[guest.Uuid] = new(guest.MemoryBytes, guest.HugePages);
        }
        foreach (var running in LibvirtFiles.In(LibvirtFiles.RunningFolder(folder.Root), "*.xml"))
        {
            used[running.Uuid] = GuestMemory.Of(running);
        }
        long Used(bool isHuge) => used.Values.Where(memory => memory.IsHuge == isHuge).Sum(memory => memory.Bytes);

        var (total, huge) = machine.MemoryBytes();
        // The host itself needs none of the huge pages.
        var free = ((total - huge) / 100 * UsablePercent) - Used(isHuge: false);
        return new(used.Count, used.Values.Sum(memory => memory.Bytes), free, huge - Used(isHuge: true), HasLibvirt: true)
        {
            Objection = Objection(),
        };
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
