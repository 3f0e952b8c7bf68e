namespace OvirtSpm.Walk;

/// <summary>What a walk needs on this machine.</summary>
static class Prerequisites
{
    /// <returns>The first thing that is missing, or null.</returns>
    public static string? Missing(Platform platform)
    {
        if (!Environment.IsPrivilegedProcess)
        {
            return "root";
        }
        List<string> tools = ["qemu-system-x86_64", "qemu-img", "qemu-storage-daemon", "lvs", "losetup", "ip"];
        if (platform.HasFlag(Platform.Libvirt))
        {
            tools.AddRange(["libvirtd", "virsh", "chattr"]);
        }
        if (!UserModeLinux.IsNeededBy(platform))
        {
            return Array.Find(["/dev/fuse", "/dev/loop-control"], device => !File.Exists(device)) ?? tools.Find(IsAbsent);
        }
        tools.AddRange(["gcc", "mkfs.ext4", "dmsetup"]);
        return UserModeLinux.IsUnpacked ? tools.Find(IsAbsent) : "Debian's package user-mode-linux, unpacked in SPM_UML";
    }

    static bool IsAbsent(string tool) =>
        !$"{Environment.GetEnvironmentVariable("PATH")}".Split(':').Any(directory => File.Exists($"{directory}/{tool}"));
}
