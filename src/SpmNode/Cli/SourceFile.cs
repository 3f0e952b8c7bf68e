using OvirtSpm.Formats.Foreign;
using OvirtSpm.Guests.Backups;
using OvirtSpm.Linux;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Checks a file that a node will read later, so that the user sees problems that the node could only log.</summary>
static class SourceFile
{
    /// <summary>Skips a file that this process cannot read, because only the node needs access to it.</summary>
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
