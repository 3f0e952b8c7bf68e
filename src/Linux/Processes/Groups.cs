using System.Runtime.InteropServices;

namespace OvirtSpm.Linux.Processes;

/// <summary>Looks up Unix groups through NSS.</summary>
static class Groups
{
    /// <param name="name">A group name or a numeric id.</param>
    public static uint? Find(string name) =>
        uint.TryParse(name, out var number) ? number
        // In struct group, gr_gid follows two pointers.
        : Native.getgrnam(name) is not 0 and var group ? (uint)Marshal.ReadInt32(group, 2 * nint.Size)
        : null;
}
