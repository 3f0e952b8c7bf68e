namespace OvirtSpm.Guests.Host;

/// <summary>Reads libvirt's refusals, which virsh reports only as text.</summary>
/// <remarks>
/// libvirtd writes them in the host's language. Only virsh's own prefixes, the names of commands and QEMU's answers are never translated.
/// </remarks>
static class LibvirtErrors
{
    const string Prefix = "virsh refused: ";

    public static bool IsFromVirsh(Refusal failed) => failed.Message.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>The last of virsh's messages. Those before it name the command, and perhaps a temporary file.</summary>
    public static string CauseOf(Refusal failed) => failed.Message.Split("error: ")[^1].Trim();

    /// <returns>The error with which QEMU or the guest agent has answered this command; null if the refusal has another cause.</returns>
    public static string? AnswerTo(string command, Refusal failed)
    {
        if (failed.Message.Split(command, 2) is not [_, var rest])
        {
            return null;
        }
        return rest.Split([':', '：'], 2) is [_, var answer] ? answer.Trim() : CauseOf(failed);
    }
}
