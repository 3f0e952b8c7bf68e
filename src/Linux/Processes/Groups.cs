using System.Runtime.InteropServices;

namespace OvirtSpm.Linux.Processes;

/// <summary>Groups of this host's users, wherever it keeps them.</summary>
static class Groups
{
    /// <param name="name">Or a number.</param>
    public static uint? Find(string name) =>
        uint.TryParse(name, out var number) ? number
        // struct group: name, password, number.
        : Native.getgrnam(name) is not 0 and var group ? (uint)Marshal.ReadInt32(group, 2 * nint.Size)
        : null;
}
