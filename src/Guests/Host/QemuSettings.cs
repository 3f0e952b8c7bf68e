using System.Text.RegularExpressions;

namespace OvirtSpm.Guests.Host;

/// <summary>The settings in libvirt's <c>qemu.conf</c> that affect the pool.</summary>
sealed partial class QemuSettings(string text)
{
    const string Location = "/etc/libvirt/qemu.conf";

    /// <summary>Null if libvirt takes no locks of its own.</summary>
    public string? LockManager => ValueOf("lock_manager") is { } name and not "nop" ? name : null;

    /// <summary>Whether libvirt offers a chosen address to the source of a migration, instead of the host's name.</summary>
    public bool HasMigrationHost => ValueOf("migration_host") is not null;

    /// <summary>A file that is missing or unreadable has libvirt's defaults.</summary>
    /// <param name="root">The prefix of libvirt's paths.</param>
    public static QemuSettings Read(string root)
    {
        try
        {
            return new QemuSettings(File.ReadAllText(root + Location));
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return new QemuSettings("");
        }
    }

    /// <summary>Why a guest must not be paused for a pivot: at the resume, libvirt would request a lock that it holds already.</summary>
    public static string PivotObstacle(string manager) =>
        $"libvirt uses the lock manager '{manager}' (lock_manager in {Location}), and could not resume the guest afterwards";

    /// <summary>What <c>spm doctor</c> reports.</summary>
    public IEnumerable<string> Notes(bool usesDirectory)
    {
        if (LockManager is { } manager)
        {
            yield return $"{Location} has lock_manager = \"{manager}\", so a running guest's disk cannot move, and its newest snapshot "
                + "is merged with --pull. The pool's disks need no lock manager";
        }
        if (usesDirectory && ValueOf("user") is "root" or "+0" or "0")
        {
            yield return $"{Location} runs QEMU as root, so another program's block commit can overwrite a snapshot or template. "
                + "Remove the setting 'user'";
        }
        else if (usesDirectory && ValueOf("dynamic_ownership") == "0")
        {
            yield return $"{Location} has dynamic_ownership = 0, so a guest starts only if QEMU's user can open the files of its disks. "
                + "Remove that setting, unless that user owns the domain's files";
        }
    }

    /// <remarks>libvirt uses the first of several lines with the same key.</remarks>
    string? ValueOf(string key) => Setting().Matches(text).FirstOrDefault(line => line.Groups["key"].Value == key)?.Groups["value"].Value;

    [GeneratedRegex("""^[ \t]*(?<key>\w+)\s*=\s*["']*(?<value>[^"'\s#;]+)""", RegexOptions.Multiline)]
    private static partial Regex Setting();
}
