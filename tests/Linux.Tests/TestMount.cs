using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Linux.Tests;

/// <summary>The end of a file system that one test mounted.</summary>
internal static class TestMount
{
    /// <summary>Fails if this process has left a file open there.</summary>
    /// <remarks>Lazily: a program that another test starts has all our files open until its exec, also those that we have closed since.</remarks>
    public static void End(string path)
    {
        var open = Directory.GetFileSystemEntries("/proc/self/fd").Select(TargetOf)
            .Where(target => $"{target}/".StartsWith($"{path}/", StringComparison.Ordinal)).ToList();
        Tool.Run("umount", "--lazy", path);
        Assert.Empty(open);
    }

    static string? TargetOf(string descriptor)
    {
        try
        {
            return new FileInfo(descriptor).LinkTarget;
        }
        catch (IOException)
        {
            // Another test has closed it meanwhile.
            return null;
        }
    }
}
