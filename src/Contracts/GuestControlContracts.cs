namespace OvirtSpm.Contracts;

/// <summary>The values of <see cref="DefinitionReply.Down"/>.</summary>
public static class DownCause
{
    public const string Crashed = "crashed", Rebooted = "rebooted", WithHost = "with-host", Saved = "saved", Unknown = "unknown";
}

/// <param name="Force">Gives up the guest's saved memory and its data outside the pool, and ignores its allowed hosts.</param>
/// <param name="OnlyIfWanted">Refuses a guest that was stopped on purpose.</param>
/// <param name="Anywhere">Starts it on its own host or, if that cannot take it, on the one with the most free memory.</param>
public sealed record StartGuestRequest(bool Force = false, bool OnlyIfWanted = false, bool? Anywhere = null)
{
    /// <summary>H24: the caller is not an admin, so the host must admit the guest as for a restart.</summary>
    internal bool NeedsAdmission { get; init; }
}

/// <param name="Force">Cuts the guest's power, instead of pressing its power button.</param>
public sealed record StopGuestRequest(bool Force = false)
{
    /// <summary>An evacuation stops the guest, and the return of its host's guests starts it again.</summary>
    public bool? UntilReturn { get; init; }
}

/// <param name="Guest">The name of the guest, which has no saved memory now.</param>
/// <param name="Warnings">What the user should know about the result.</param>
public sealed record DiscardMemoryReply(string Guest, IReadOnlyList<string>? Warnings = null);

/// <summary>Changes a registered guest's settings. Those that are omitted stay.</summary>
/// <param name="Restart">Sets or removes the mark for restarts.</param>
/// <param name="Autostart">Whether the guest starts at the boot of its host.</param>
/// <param name="Order">From 0 to 9999. The pool starts the lower orders first, and the guests without one last.</param>
/// <param name="Hosts">The hosts on which the pool may start the guest. An empty list allows all.</param>
/// <param name="RemovesOrder">Removes the order.</param>
public sealed record GuestSettingsRequest(
    bool? Restart = null, bool? Autostart = null, int? Order = null, IReadOnlyList<string>? Hosts = null, bool RemovesOrder = false)
{
    public const int HighestOrder = 9999;

    /// <summary>The host from which the guest is evacuated. An empty text removes it.</summary>
    public string? Home { get; init; }

    /// <summary>The guest's memory from its next start on.</summary>
    public long? MemoryBytes { get; init; }

    /// <summary>The number of its processors from its next start on.</summary>
    public int? Cpus { get; init; }

    internal bool ChangesDefinition => MemoryBytes is not null || Cpus is not null;
}

/// <summary>A node asks a guest's host to carry out the stop that the record wants.</summary>
/// <param name="Force">Cuts the guest's power.</param>
/// <param name="OnlyChecks">Only asks whether the guest still runs.</param>
public sealed record PowerOffRequest(bool Force, bool OnlyChecks);

/// <param name="Runs">The guest still has a QEMU or its disks on that host.</param>
public sealed record PowerOffReply(bool Runs);
