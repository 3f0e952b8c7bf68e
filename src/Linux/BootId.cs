namespace OvirtSpm.Linux;

/// <summary>The kernel's boot id, which changes with every boot and is the same in all of a machine's containers.</summary>
public static class BootId
{
    public const string Path = "/proc/sys/kernel/random/boot_id";

    /// <exception cref="IOException">The boot id cannot be read.</exception>
    public static Guid Read() => Read(Path);

    internal static Guid Read(string path)
    {
        string text;
        try
        {
            text = File.ReadAllText(path).Trim();
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"The boot id cannot be read from {path}: {problem.Message} Mount /proc; "
                + "without it a host reboot cannot be distinguished from a node restart.", problem);
        }

        return Guid.TryParse(text, out var id) && id != Guid.Empty
            ? id
            : throw new IOException($"{path} contains '{Excerpt.Of(text)}', which is not a boot id. Mount the kernel's own /proc.");
    }
}
