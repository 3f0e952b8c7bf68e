using OvirtSpm.Linux;
using OvirtSpm.Qemu;

namespace OvirtSpm.Workflows.Backups;

/// <summary>The output file of an export, which gets its final name only when it is complete. Its mode is 600.</summary>
sealed class ExportTarget : IDisposable
{
    public const string TemporaryName = "disk";

    const string Suffix = ".part";

    readonly string target;
    readonly bool replace;
    readonly ScratchDirectory directory;

    ExportTarget(string target, bool replace, ScratchDirectory directory) => (this.target, this.replace, this.directory) = (target, replace, directory);

    /// <summary>
    /// The temporary file, in a directory <c>.NAME.….part</c> next to the target. If the process is killed, the next export to the same
    /// name removes it.
    /// </summary>
    /// <remarks>A VMDK's descriptor contains the name of its own file.</remarks>
    public string Path => directory.At(
        target.EndsWith(".vmdk", StringComparison.OrdinalIgnoreCase) ? System.IO.Path.GetFileName(target) : TemporaryName);

    /// <exception cref="Refusal">The target cannot be written. This is checked before any data is read.</exception>
    public static ExportTarget At(string path, bool replace)
    {
        var target = System.IO.Path.GetFullPath(path);
        if (Directory.Exists(target) || !Directory.Exists(System.IO.Path.GetDirectoryName(target)))
        {
            throw Refusal.Invalid($"{target} cannot be written: {(Directory.Exists(target) ? "it is a directory" : "its directory does not exist")}.");
        }
        if (File.Exists(target) && !replace)
        {
            throw Refusal.Conflict($"{target} already exists. Use --force to replace it once the export is complete.");
        }
        // The final rename would replace the device node or link instead of writing to it.
        if (File.Exists(target) && ((File.GetAttributes(target) & FileAttributes.ReparsePoint) != 0 || !DeviceOpening.IsFile(target)))
        {
            throw Refusal.Conflict($"{target} is a device or a link, not a file; it is not replaced.");
        }
        var (place, prefix) = (System.IO.Path.GetDirectoryName(target)!, $".{System.IO.Path.GetFileName(target)}.");
        ScratchDirectory.RemoveLeftovers(place, prefix, Suffix);
        return new ExportTarget(target, replace, ScratchDirectory.Create(place, prefix, Suffix));
    }

    /// <summary>The file for which a temporary directory was created.</summary>
    public static string TargetOf(string directory)
    {
        var name = System.IO.Path.GetFileName(directory)[1..^Suffix.Length];
        return System.IO.Path.Combine(System.IO.Path.GetDirectoryName(directory)!, name[..name.LastIndexOf('.')]);
    }

    /// <returns>The file's final path.</returns>
    public string Publish()
    {
        // Until now, the directory has kept the file private. qemu-img leaves the mode to the umask.
        FileReplacement.TrySetMode(Path, PrivateFile.Mode);
        try
        {
            FileReplacement.Publish(Path, target, replace);
        }
        catch (IOException) when (!replace && File.Exists(target))
        {
            throw Refusal.Conflict($"another program created {target} during the export; it was not replaced. "
                + "Export again under another name, or with --force.");
        }
        return target;
    }

    public void Dispose() => directory.Dispose();
}
