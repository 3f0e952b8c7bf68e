using System.Runtime.InteropServices;

namespace OvirtSpm.Linux.Maps;

/// <summary>Provides <c>/dev/mapper/NAME</c> and LVM's symlink <c>/dev/GROUP/VOLUME</c>.</summary>
/// <remarks>
/// If udev is running, this waits for it to create them. Without udev (containers, rescue systems), or after a timeout, they are created
/// here.
/// </remarks>
internal static unsafe class DeviceNodes
{
    const string Udev = "/run/udev/control";

    static readonly TimeSpan udevTimeout = TimeSpan.FromSeconds(5);

    public static string Ensure(MapState map, string group, string volume)
    {
        var link = Link(group, volume);
        WaitForUdev(link, map.Number);
        if (NumberOf(link) != map.Number)
        {
            EnsureNode(map);
            Directory.CreateDirectory(Path.GetDirectoryName(link)!);
            File.Delete(link);
            File.CreateSymbolicLink(link, $"../mapper/{map.Name}");
        }
        return link;
    }

    public static string Ensure(MapState map)
    {
        WaitForUdev(Node(map.Name), map.Number);
        EnsureNode(map);
        return Node(map.Name);
    }

    static void WaitForUdev(string path, string number)
    {
        var started = Environment.TickCount64;
        while (File.Exists(Udev) && NumberOf(path) != number && Environment.TickCount64 - started < udevTimeout.TotalMilliseconds)
        {
            Thread.Sleep(20);
        }
    }

    static void EnsureNode(MapState map)
    {
        var node = Node(map.Name);
        if (NumberOf(node) == map.Number)
        {
            return;
        }
        if (map.Number.Split(':') is not [var major, var minor])
        {
            throw new IOException($"'{map.Number}' is not a device number.");
        }
        // A map that was removed by another program may have left a stale node, whose number could belong to another device.
        File.Delete(node);
        if (Libc.mknod(node, Libc.S_IFBLK | 0x180, Device(uint.Parse(major), uint.Parse(minor))) != 0)
        {
            throw new IOException($"{node} cannot be created: {Errno.Text(Marshal.GetLastPInvokeError())}.");
        }
    }

    public static void Remove(string name)
    {
        if (!File.Exists(Udev))
        {
            File.Delete(Node(name));
        }
    }

    public static void Remove(string name, string group, string volume)
    {
        if (File.Exists(Udev))
        {
            return;
        }
        File.Delete(Node(name));
        var directory = Path.GetDirectoryName(Link(group, volume))!;
        if (!Directory.Exists(directory))
        {
            // Already removed, for example by lvchange.
            return;
        }
        File.Delete(Link(group, volume));
        if (!Directory.EnumerateFileSystemEntries(directory).Any())
        {
            Directory.Delete(directory);
        }
    }

    /// <returns><c>MAJOR:MINOR</c> of the block device at the path; null if the path is not a block device.</returns>
    public static string? NumberOf(string path)
    {
        FileStatus status;
        return Libc.statx(Libc.AT_FDCWD, path, 0, Libc.STATX_TYPE, &status) == 0 && (status.Mode & Libc.S_IFMT) == Libc.S_IFBLK
            ? $"{status.DeviceMajor}:{status.DeviceMinor}"
            : null;
    }

    static string Node(string name) => $"/dev/mapper/{name}";

    static string Link(string group, string volume) => $"/dev/{group}/{volume}";

    /// <summary>The same encoding as makedev(3).</summary>
    static ulong Device(uint major, uint minor) =>
        ((ulong)(major & 0xfff) << 8) | ((ulong)(major & ~0xfffu) << 32) | (minor & 0xff) | ((ulong)(minor & ~0xffu) << 12);
}
