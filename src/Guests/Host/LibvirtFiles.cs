using System.Security;
using System.Text;

namespace OvirtSpm.Guests.Host;

/// <summary>Reads libvirt's domains from its files. That also works while its daemon is stopped, and saves a virsh call for each.</summary>
static class LibvirtFiles
{
    /// <summary>A save file has a short header, the domain's XML, and then the guest's memory.</summary>
    const int LongestXmlBytes = 4 << 20;

    /// <param name="root">The prefix of libvirt's paths.</param>
    public static string DefinitionFolder(string root) => $"{root}/etc/libvirt/qemu";

    /// <inheritdoc cref="DefinitionFolder"/>
    public static string RunningFolder(string root) => $"{root}/run/libvirt/qemu";

    public static string DefinitionFile(string root, string guest) => $"{DefinitionFolder(root)}/{guest}.xml";

    public static string AutostartFolder(string root) => $"{DefinitionFolder(root)}/autostart";

    public static string AutostartLink(string root, string guest) => $"{AutostartFolder(root)}/{guest}.xml";

    public static string StatusFile(string root, string guest) => $"{RunningFolder(root)}/{guest}.xml";

    public static string LogFile(string root, string guest) => $"{root}/var/log/libvirt/qemu/{guest}.log";

    public static string SaveFile(string root, string guest) => $"{SaveFolder(root)}/{guest}.save";

    public static string SnapshotFolder(string root, string guest) => $"{root}/var/lib/libvirt/qemu/snapshot/{guest}";

    public static string CheckpointFolder(string root, string guest) => $"{root}/var/lib/libvirt/qemu/checkpoint/{guest}";

    /// <summary>Whether libvirt has recorded a QEMU for the guest.</summary>
    /// <remarks>libvirt's own pid file has the name that a guest named <c>driver</c> would have.</remarks>
    public static bool HasPid(string root, string guest) =>
        File.Exists(PidFile(root, guest)) && (guest != "driver" || File.Exists(StatusFile(root, guest)));

    /// <summary>libvirt removes the pid file of a QEMU that has exited only when it notices that.</summary>
    public static bool HasExited(string root, string guest) =>
        !HasPid(root, guest) || PidOf(root, guest) is { } pid && Linux.Processes.ProcessIdentity.Of(pid) is null;

    /// <returns>The process id of the guest's QEMU; null if libvirt has recorded none.</returns>
    public static int? PidOf(string root, string? guest)
    {
        if (guest is null || !HasPid(root, guest))
        {
            return null;
        }
        return int.TryParse(File.ReadAllText(PidFile(root, guest)), out var pid) ? pid : null;
    }

    /// <param name="root">The prefix of libvirt's paths.</param>
    /// <returns>A domain's definition, and after it the XML with which it runs or was saved, each with that state.</returns>
    public static List<(DomainXml Domain, string State)> Read(string root) =>
    [
        .. In(DefinitionFolder(root), "*.xml").Select(domain => (domain, GuestUserReply.Defined)),
        .. Saved(root).Select(domain => (domain, GuestUserReply.Saved)),
        .. In(RunningFolder(root), "*.xml").Select(domain => (domain, GuestUserReply.Running)),
    ];

    /// <summary>The domains that have a managed save.</summary>
    public static List<DomainXml> Saved(string root) => In(SaveFolder(root), "*.save");

    /// <summary>Skips the files that contain no domain.</summary>
    public static List<DomainXml> In(string folder, string pattern)
    {
        try
        {
            return Directory.Exists(folder) ? [.. Directory.GetFiles(folder, pattern).Order().Select(TryRead).OfType<DomainXml>()] : [];
        }
        catch (UnauthorizedAccessException denied)
        {
            throw Refusal.Unavailable($"libvirt's definitions cannot be read: {denied.Message}");
        }
    }

    public static DomainXml? TryRead(string path)
    {
        const string End = "</domain>";
        try
        {
            using var file = File.OpenRead(path);
            var bytes = new byte[Math.Min(file.Length, LongestXmlBytes)];
            var text = bytes.AsSpan(0, file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false));
            var start = Math.Min((uint)text.IndexOf("<domain "u8), (uint)text.IndexOf("<domain>"u8));
            text = start < text.Length ? text[(int)start..] : [];
            var xml = Encoding.UTF8.GetString(text.IndexOf((byte)0) is >= 0 and var length ? text[..length] : text);
            return xml.LastIndexOf(End, StringComparison.Ordinal) is >= 0 and var end ? DomainXml.Parse(xml[..(end + End.Length)]) : null;
        }
        catch (Exception unusable) when (unusable is FileNotFoundException or DirectoryNotFoundException or Refusal)
        {
            // The guest has just stopped, or libvirt would not load this file either.
            return null;
        }
    }

    static string SaveFolder(string root) => $"{root}/var/lib/libvirt/qemu/save";

    /// <summary>This is the only file in whose name libvirt escapes the five characters that are special in XML.</summary>
    static string PidFile(string root, string guest) => $"{RunningFolder(root)}/{SecurityElement.Escape(guest)}.pid";
}
