namespace OvirtSpm.Linux.Maps;

/// <summary>The kernel has not finished removing a map. The map is unusable, and its removal continues.</summary>
sealed class RemovalStuckException(string uuid) : IOException(Describe(uuid))
{
    public static string Describe(string uuid) => $"the removal of map {uuid} is waiting for I/O in the kernel, and continues in the "
        + "background. Check the storage paths, and look for suspended devices of other programs with 'dmsetup info'";
}
