using OvirtSpm.SpmNode.Cli;

namespace OvirtSpm.SpmNode.Tests.Ovirt;

public sealed class FormerHostCheckTests : IDisposable
{
    readonly string root = Directory.CreateTempSubdirectory("spm-former-").FullName;

    [Theory]
    [InlineData("sys/fs/selinux/enforce", "1", "SELinux")]
    [InlineData("sys/fs/selinux/enforce", "0", null)]
    [InlineData("proc/7/cmdline", "/usr/bin/python3|-s|/usr/libexec/vdsm/vdsmd|", "vdsmd")]
    [InlineData("proc/7/cmdline", "journalctl|-u|vdsmd|", null)]
    [InlineData("etc/libvirt/libvirtd.conf", "## beginning\r\nauth_unix_rw=\"sasl\"\r\n", "libvirt")]
    [InlineData("etc/libvirt/qemu.conf", "lock_manager = \"sanlock\"", "libvirt")]
    [InlineData("etc/libvirt/qemu.conf", "#lock_manager = \"sanlock\"", null)]
    public void Only_active_leftovers_are_reported(string file, string content, string? place)
    {
        Directory.CreateDirectory($"{root}/proc");
        Directory.CreateDirectory(Path.GetDirectoryName($"{root}/{file}")!);
        File.WriteAllText($"{root}/{file}", content.Replace('|', '\0'));

        Assert.Equal(place, FormerHostCheck.Run(root).SingleOrDefault()?.Place);
    }

    public void Dispose() => Directory.Delete(root, recursive: true);
}
