using System.Text;

namespace OvirtSpm.Linux.Processes;

/// <summary>Creates files, and where needed their directory, that only this process's user can read.</summary>
static class PrivateFile
{
    public const UnixFileMode Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Sets the mode at creation, because a process that opens the file before a later chmod could keep reading it.</summary>
    public static FileStream CreateNew(string path) => new(path, new FileStreamOptions
    {
        Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite, Share = FileShare.ReadWrite | FileShare.Delete, BufferSize = 0,
        UnixCreateMode = Mode,
    });

    public static void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        FileReplacement.Write(path, Encoding.ASCII.GetBytes(text), Mode, replace: true);
    }
}
