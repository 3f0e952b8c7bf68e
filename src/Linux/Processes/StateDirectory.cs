using System.Runtime.InteropServices;

namespace OvirtSpm.Linux.Processes;

/// <summary>Diagnoses a node's state directory. Running guests are served even if nothing can be written there.</summary>
static class StateDirectory
{
    const long FullBelowBytes = 1 << 20;
    const int WriteAccess = 2;

    /// <summary>Whether a file operation failed because its file system is read-only or full.</summary>
    public static bool IsUnwritable(Exception failed) => failed is IOException { HResult: Errno.EROFS or Errno.ENOSPC or Errno.EDQUOT };

    /// <returns>Why nothing can be written there, and what to do; null if there is no such problem.</returns>
    public static string? Problem(string state)
    {
        var existing = state;
        while (!Directory.Exists(existing))
        {
            existing = Path.GetDirectoryName(existing) ?? "/";
        }
        if (Libc.access(existing, WriteAccess) != 0 && Marshal.GetLastPInvokeError() == Errno.EROFS)
        {
            return $"the state directory {state} is read-only. Check its file system, and mount it read-write";
        }
        return IsFull(existing) ? $"the file system of the state directory {state} is full. Free some space there" : null;
    }

    static bool IsFull(string directory)
    {
        try
        {
            return new DriveInfo(directory) is { TotalSize: > 0, AvailableFreeSpace: < FullBelowBytes };
        }
        catch (Exception unknown) when (unknown is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
