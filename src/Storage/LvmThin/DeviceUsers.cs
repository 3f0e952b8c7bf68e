using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>Finds out what has a block device open.</summary>
static class DeviceUsers
{
    /// <param name="number"><c>MAJOR:MINOR</c> of a device that is open.</param>
    /// <returns>A description for messages, such as "process 4711".</returns>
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
                // The process has exited or is inaccessible.
            }
        }
        return "a file system or another device on it";
    }
}
