using OvirtSpm.Formats.Foreign;
using OvirtSpm.Guests.Backups;
using OvirtSpm.Linux;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Checks a file that a node will read later, where the user sees the result: the node could only log it.</summary>
static class SourceFile
{
    /// <summary>Does nothing for a file that this process cannot read: only the node has to be able to.</summary>
    /// <exception cref="Refusal">It is an incremental backup of an earlier release, which is marked only in its manifest.</exception>
    public static async Task CheckAsync(string path, bool isRaw, CancellationToken stop)
    {
        bool isIncrement;
        try
        {
            using var file = ImageFile.Open(path);
            isIncrement = await BackupManifest.IsIncrementAsync(path, file, stop);
            if (isRaw && await SourceHeader.ReadAsync(file, DiskFormat.Raw) is SourceCheck.Whole { Doubt: { } doubt })
            {
                await Console.Error.WriteLineAsync(PlainText.Line($"spm: warning: {path} {doubt}."));
            }
        }
        catch (Exception unread) when (unread is IOException or UnauthorizedAccessException or Refusal)
        {
            return;
        }
        if (isIncrement)
        {
            throw Refusal.Conflict($"{path} cannot be used: {SourceHeader.IncrementAlone}. Nothing was written.");
        }
    }
}
