using System.Text;

namespace OvirtSpm.Linux.Processes;

/// <summary>Creates files, and where needed their directory, that only this process's user can read.</summary>
static class PrivateFile
{
    public const UnixFileMode Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public static void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        FileReplacement.Write(path, Encoding.ASCII.GetBytes(text), Mode, replace: true);
    }
}
