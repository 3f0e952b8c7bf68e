namespace OvirtSpm.Walk.Kernel;

/// <summary>Debian's kernel as a process, which has the device-mapper and the NFS that this machine's kernel may lack.</summary>
static class UserModeLinux
{
    /// <summary>Where the kernel's processes find the library that is built from <c>own-maps.c</c>.</summary>
    public const string OwnMaps = "/outside/own-maps.so";

    /// <summary>How many times longer timeouts are. The whole pool shares one CPU, on which a system call is expensive.</summary>
    public const int Slowdown = 3;

    public static bool IsUnpacked => File.Exists($"{Environment.GetEnvironmentVariable("SPM_UML")}/usr/bin/linux.uml");

    public static bool IsNeededBy(Platform platform) => (platform & (Platform.Mapped | Platform.Nfs)) != 0;

    public static string Script(string name) => Path.Combine(AppContext.BaseDirectory, "Kernel", name);
}
