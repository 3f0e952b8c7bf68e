using System.Text.RegularExpressions;

namespace OvirtSpm.Guests.Host;

/// <summary>Reads why a guest's QEMU has ended. libvirt writes the reason to the guest's log before it calls its hook.</summary>
static partial class LibvirtLog
{
    const int TailBytes = 64 << 10;

    /// <returns>Null if the log has no end after its last start, or cannot be read.</returns>
    public static string? ReasonOfEnd(string root, string guest)
    {
        try
        {
            using var file = File.OpenRead(LibvirtFiles.LogFile(root, guest));
            file.Position = Math.Max(0, file.Length - TailBytes);
            using var reader = new StreamReader(file);
            var reason = StartOrEnd().Matches(reader.ReadToEnd()).LastOrDefault()?.Groups["reason"];
            return reason is { Success: true } ? reason.Value : null;
        }
        catch (Exception unread) when (unread is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <remarks>The line does not have to begin with the time, because QEMU's last message may lack its line break.</remarks>
    [GeneratedRegex(@"\d{4}-\d\d-\d\d [\d:.]+\+0000: (?:starting up|shutting down, reason=(?<reason>[a-z ]+)$)", RegexOptions.Multiline)]
    private static partial Regex StartOrEnd();
}
