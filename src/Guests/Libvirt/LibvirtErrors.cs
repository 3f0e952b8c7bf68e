namespace OvirtSpm.Guests.Libvirt;

/// <summary>Reads libvirt's refusals. virsh reports them only as text.</summary>
static class LibvirtErrors
{
    const string Prefix = "virsh refused: ";

    static readonly string[] LimitsOfRunningGuests =
        ["No more available PCI slots", "cannot be hotplugged", "does not support hotplug", "open tray", "tray is not open", "is locked"];

    /// <summary>The last of virsh's messages. Those before it name the command, and perhaps a temporary file.</summary>
    public static string CauseOf(Refusal failed) => failed.Message.Split("error: ")[^1].Trim();

    /// <summary>Whether a restart makes a refused hot-plug possible. Other errors could also fail the next start.</summary>
    public static bool NeedsRestart(Refusal failed) => failed.Message.StartsWith(Prefix, StringComparison.Ordinal)
        && LimitsOfRunningGuests.Any(words => failed.Message.Contains(words, StringComparison.Ordinal));
}
