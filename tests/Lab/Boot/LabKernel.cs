using System.Text;

namespace OvirtSpm.Lab.Boot;

/// <summary>Debian's kernel and busybox, unpacked where SPM_LAB says: <c>vmlinuz</c>, <c>modules</c>, <c>busybox</c>.</summary>
internal static class LabKernel
{
    private static readonly string[] Modules =
    [
        "virtio_pci", "virtio_scsi", "sd_mod", "virtio_net", "virtio_console", "9pnet_virtio", "9p", "overlay",
        "crc32c_generic", "dm-mod", "dm-thin-pool", "dm-snapshot", "dm-flakey", "dm-delay", "dm-multipath", "dm-round-robin", "softdog", "i6300esb",
    ];

    /// <summary>Where a host has <see cref="Directory"/>, and the programs of the tests.</summary>
    public const string InHost = "/run/lab/kernel", ProgramsInHost = "/run/lab/programs";

    /// <summary>What a host needs besides when it runs a guest.</summary>
    public static IReadOnlyList<string> Virtualization => InOrder(["kvm", "kvm-amd"]);

    /// <summary>What an iSCSI target and its initiator need besides.</summary>
    public static IReadOnlyList<string> Iscsi => InOrder(["target_core_iblock", "iscsi_target_mod", "iscsi_tcp", "dm-service-time", "scsi_dh_alua"]);

    /// <summary>The further modules of an NVMe/TCP target and its initiator.</summary>
    public static IReadOnlyList<string> Nvme => InOrder(["nvmet-tcp", "nvme-tcp"]);

    /// <summary>What a server of NFS and its clients on the same host need besides.</summary>
    public static IReadOnlyList<string> Nfs => InOrder(["ext4", "veth", "nfsd", "nfsv4"]);

    /// <summary>What uses files as disks besides.</summary>
    public static IReadOnlyList<string> Files => InOrder(["ext4", "loop"]);

    /// <summary>What a domain on btrfs needs besides.</summary>
    public static IReadOnlyList<string> Btrfs => InOrder(["btrfs"]);

    /// <summary>What reads from a server of block devices besides.</summary>
    public static IReadOnlyList<string> Nbd => InOrder(["nbd"]);

    public static string? Directory => Environment.GetEnvironmentVariable("SPM_LAB");

    /// <summary><c>vmlinux</c> if it is there: an emulated CPU spends half of a boot on decompressing the kernel.</summary>
    public static string ImageName => File.Exists(Path.Combine(Directory!, "vmlinux")) ? "vmlinux" : "vmlinuz";

    public static string Image => Path.Combine(Directory!, ImageName);

    /// <summary>Of a virtual host.</summary>
    public static void WriteInitramfs(string path) => Write(path, "init.sh", Modules, Folders());

    /// <summary>Of a guest in a virtual host: it has a disk and nothing else.</summary>
    public static void WriteGuest(string path) => WriteGuest(path, "guest.sh", "virtio_scsi", "sd_mod");

    /// <param name="init">Its first process, a script that is in this program.</param>
    public static void WriteGuest(string path, string init, params IEnumerable<string> modules) => Write(path, init, ["virtio_pci", .. modules], []);

    /// <summary>A line of shell that loads modules in a host, those it has already left out.</summary>
    /// <param name="modules">Their files on this machine.</param>
    public static string Load(IReadOnlyList<string> modules) =>
        $"for module in {string.Join(' ', modules.Select(file => Path.GetRelativePath(Directory!, file)))}; do {InHost}/busybox insmod {InHost}/$module 2>/dev/null || true; done";

    /// <returns>Files.</returns>
    public static IReadOnlyList<string> InOrder(IEnumerable<string> modules) =>
        new KernelModules(Path.Combine(Directory!, "modules")).InOrder(modules);

    private static void Write(string path, string init, IEnumerable<string> modules, IEnumerable<string> folders)
    {
        using var file = File.Create(path);
        var archive = new CpioArchive(file);
        archive.AddDirectory("bin");
        archive.AddDirectory("modules");
        archive.AddFile("bin/busybox", File.ReadAllBytes(Path.Combine(Directory!, "busybox")));
        archive.AddFile("init", Resource(init));
        archive.AddFile("agent.sh", Resource("agent.sh"));
        var order = InOrder(modules);
        foreach (var module in order)
        {
            archive.AddFile($"modules/{Path.GetFileName(module)}", File.ReadAllBytes(module));
        }

        archive.AddFile("modules/order", Lines(order.Select(module => Path.GetFileName(module))));
        archive.AddFile("folders", Lines(folders));
        archive.End();
    }

    /// <returns>For each folder of this machine that a host needs: its place in the host, and its path here.</returns>
    private static IEnumerable<string> Folders()
    {
        yield return $"{InHost} {Path.GetFullPath(Directory!)}";
        yield return $"{ProgramsInHost} {AppContext.BaseDirectory}";
        // Not set: the programs find .NET in its usual place.
        if (Environment.GetEnvironmentVariable("DOTNET_ROOT") is { Length: > 0 } dotnet)
        {
            yield return $"/run/lab/dotnet {Path.GetFullPath(dotnet)}";
        }
    }

    private static byte[] Lines(IEnumerable<string> lines) => Encoding.UTF8.GetBytes(string.Concat(lines.Select(line => line + "\n")));

    public static byte[] Resource(string name)
    {
        using var stream = typeof(LabKernel).Assembly.GetManifestResourceStream(name)!;
        using var copy = new MemoryStream();
        stream.CopyTo(copy);
        return copy.ToArray();
    }
}
