using OvirtSpm.Linux.Processes;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Linux.Tests.Processes;

public sealed class LockFileTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Other_users_cannot_open_a_lock_and_keep_a_node_from_starting(bool leftByAnOlderVersion)
    {
        using var scratch = new ScratchFile(0);
        var path = scratch.Beside("lock");
        if (leftByAnOlderVersion)
        {
            File.WriteAllText(path, "");
            File.SetUnixFileMode(path, (UnixFileMode)0b110_100_100);
        }
        using (LockFile.Take(path))
        {
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));
            Assert.Throws<IOException>(() => LockFile.Take(path));
        }
        LockFile.Take(path).Dispose();
    }
}
