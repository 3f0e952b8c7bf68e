namespace OvirtSpm.Workflows.Hosts;

/// <summary>Finds this machine's guests without the help of libvirt.</summary>
static class QemuProcesses
{
    public static bool AnyRuns() => Directory.EnumerateDirectories("/proc").Any(IsQemu);

    static bool IsQemu(string process)
    {
        try
        {
            var name = File.ReadAllText($"{process}/comm").Trim();
            return name is "kvm" or "qemu-kvm" || name.StartsWith("qemu-system-", StringComparison.Ordinal);
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            // The process has exited, or the directory belongs to no process.
            return false;
        }
    }
}
