using System.Text;

namespace OvirtSpm.Linux.Processes;

/// <summary>A file that only this process's user may read, in a directory that is his, too.</summary>
static class PrivateFile
{
    public static void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        FileReplacement.Write(path, Encoding.ASCII.GetBytes(text), UnixFileMode.UserRead | UnixFileMode.UserWrite, replace: true);
    }
}
