using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>Who has a block device open.</summary>
static class DeviceUsers
{
    /// <param name="number"><c>MAJOR:MINOR</c> of a device that is open.</param>
    /// <returns>As a clause.</returns>
    public static string Describe(string number)
    {
        foreach (var process in Directory.EnumerateDirectories("/proc").Where(path => int.TryParse(Path.GetFileName(path), out _)))
        {
            try
            {
                if (Directory.EnumerateFileSystemEntries($"{process}/fd").Any(file => DeviceNodes.NumberOf(file) == number))
                {
                    return $"process {Path.GetFileName(process)}";
                }
            }
            catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
            {
                // It ended meanwhile.
            }
        }
        return "a file system or another device on it";
    }
}
