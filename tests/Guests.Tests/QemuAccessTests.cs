using OvirtSpm.Guests.Host;

namespace OvirtSpm.Guests.Tests;

public sealed class QemuAccessTests : IDisposable
{
    readonly string file = Path.GetTempFileName();

    [Theory]
    [InlineData("0:0", "root daemon 660")]
    [InlineData("bin:bin", "bin bin 600")]
    [InlineData("0:bin", "root bin 600")]
    public void Only_a_file_that_libvirt_has_given_back_to_root_is_opened_to_QEMU_again(string owner, string expected)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "only root can give a file away");
        Tool.Run("chown", owner, file);

        new QemuAccess("daemon").AdmitAgainToFile(file);

        Assert.Equal(expected, Tool.Run("stat", "-c", "%U %G %a", file).Trim());
    }

    public void Dispose() => File.Delete(file);
}
