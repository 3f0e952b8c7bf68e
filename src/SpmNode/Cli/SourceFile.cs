using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Checks a file that a node will read later, so that the user sees problems that the node could only log.</summary>
static class SourceFile
{
    /// <summary>Skips a file that this process cannot read, because only the node needs access to it.</summary>
    /// <exception cref="Refusal">The file is an incremental backup of an earlier release, which is marked only in its manifest.</exception>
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

    /// <summary>Rejects uses of --adopt that are invalid regardless of the file's contents.</summary>
    public static void CheckOptions(string file, string format, bool isDeclared, bool changesContent, string? domain)
    {
        if (!isDeclared)
        {
            throw Refusal.Invalid("--adopt needs --format raw or --format qcow2: the format is never probed, because a guest may have "
                + "written the file's content.");
        }
        if (!Path.IsPathRooted(file) || file.Split('/').Contains(".."))
        {
            throw Refusal.Invalid($"'{file}' was not adopted: specify the absolute path of the file on the SPM's host, without '..'.");
        }
        if (changesContent)
        {
            throw Refusal.Invalid("an adopted file becomes a volume unchanged: omit --parent, --from and --preallocate.");
        }
        if (domain is { } place && !Directory.Exists(place))
        {
            throw Refusal.Unsupported($"{place} is a LUN, whose volumes are not files: 'spm volume import {Shell.Word(file)} --format "
                + $"{(format == "cow" ? "qcow2" : format)}' copies the content.");
        }
    }
}
