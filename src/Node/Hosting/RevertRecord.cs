using System.Text;
using Microsoft.Extensions.Logging;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Node.Hosting;

/// <summary>R57: remembers a revert for the next node process, which has not seen what was lost. The operator removes the file.</summary>
/// <remarks>The file's existence counts. Its one line is the evidence, for the message.</remarks>
/// <param name="directories">The state directory, and then those to use if it cannot be written.</param>
sealed class RevertRecord(Guid domain, IReadOnlyList<string> directories, ILogger log)
{
    readonly string[] paths = [.. directories.Select(directory => System.IO.Path.GetFullPath($"{directory}/reverted-{domain}"))];

    public string Path => Array.Find(paths, File.Exists) ?? paths[0];

    /// <returns>The evidence; null if no revert is recorded.</returns>
    public string? Read()
    {
        if (!File.Exists(Path))
        {
            return null;
        }
        const string Unknown = "an earlier run of this node has seen that";
        try
        {
            return File.ReadLines(Path).FirstOrDefault(line => line.Length > 0) ?? Unknown;
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            return Unknown;
        }
    }

    public void Write(string evidence)
    {
        foreach (var path in paths.TakeWhile(_ => !File.Exists(Path)))
        {
            try
            {
                FileReplacement.Write(path, Encoding.UTF8.GetBytes($"{evidence}\n"), FileReplacement.Readable, replace: true);
            }
            catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
            {
                log.Warn($"the revert cannot be recorded in {path}: {failed.Message}");
            }
        }
    }
}
