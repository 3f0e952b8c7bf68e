using System.Text.RegularExpressions;

namespace OvirtSpm.Linux.Processes;

/// <summary>R39: an entry among the fence files that is named like an old copy. It may control another machine by now.</summary>
/// <param name="HasOriginal">The file that it was copied from is beside it.</param>
sealed partial record FenceLeftover(string FilePath, bool HasOriginal)
{
    const string Mark = @"(?:bak|bkp|backup|orig|original|old|save|saved|copy|prev|rej|swp|tmp|disabled|(?:dpkg|ucf)-[a-z]+"
        + @"|(?:rpm|pac)(?:new|save|orig)|20\d\d-?\d\d-?\d\d)";

    public string Advice => $"{FilePath} looks like a leftover copy, so it is never run. Remove it, or rename it if it is needed";

    /// <returns>Null if the entry has an ordinary name.</returns>
    public static FenceLeftover? Of(string path)
    {
        var name = CopyName().Match(Path.GetFileName(path));
        if (!name.Success)
        {
            return null;
        }
        var hasOriginal = Path.Exists(Path.Combine(Path.GetDirectoryName(path)!, name.Groups["original"].Value));
        // Without the file 'pdu', a name such as 'pdu-old' may well describe a device.
        return hasOriginal || name.Groups["separator"].Value == "." ? new FenceLeftover(path, hasOriginal) : null;
    }

    [GeneratedRegex(
        $@"^(?:#(?<original>.+)#|(?<original>.+?)(?<separator>[-._ (]+){Mark}(?:{Mark}|[-._ :@()\dT])*)$", RegexOptions.IgnoreCase)]
    private static partial Regex CopyName();
}
