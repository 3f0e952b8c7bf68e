using System.Text.RegularExpressions;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Finds what keeps guests from running on Enterprise Linux, and on a host that oVirt has configured.</summary>
static partial class FormerHostCheck
{
    const string Unconfigure = "Remove that line, or run 'vdsm-tool remove-config', and restart libvirt";

    /// <param name="root">Prepended to every path.</param>
    public static IEnumerable<Finding> Run(string root = "")
    {
        if (Read($"{root}/sys/fs/selinux/enforce").Trim() == "1")
        {
            yield return Finding.Wrong("SELinux", "it is enforcing, and ovirt-spm has no policy for it, so guests are likely to be denied "
                + "their disks. Use a supported system, or 'setenforce 0' to try it");
        }
        if (Directory.GetDirectories($"{root}/proc").Any(process => Read($"{process}/comm").Trim() is "vdsmd" or "vdsm"
            || VdsmCommand().IsMatch(Read($"{process}/cmdline"))))
        {
            yield return Finding.Wrong("vdsmd", "oVirt's host agent is running, and could start guests on an adopted domain or "
                + "reconfigure libvirt. Run 'systemctl mask --now vdsmd supervdsmd'");
        }
        foreach (var file in new[] { "libvirtd", "virtqemud", "qemu" }.Select(name => $"/etc/libvirt/{name}.conf"))
        {
            foreach (var (key, line) in Leftover().Matches(Read(root + file)).Select(one => (one.Groups["key"].Value, one.Value.Trim())))
            {
                yield return Finding.Wrong("libvirt", $"{file} has VDSM's setting {line}, so "
                    + $"{(key == "lock_manager" ? "guests need a running sanlock" : "the node cannot connect to libvirt")}. {Unconfigure}");
            }
        }
    }

    static string Read(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllText(path) : "";
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    [GeneratedRegex(@"^([^\0]*python[^\0]*\0(-[^\0]*\0)*)?([^\0]*/)?vdsmd\0")]
    private static partial Regex VdsmCommand();

    [GeneratedRegex("""^[ \t]*((?<key>auth_unix_rw)\s*=\s*["']sasl|(?<key>lock_manager)\s*=\s*["']sanlock)["']""", RegexOptions.Multiline)]
    private static partial Regex Leftover();
}
