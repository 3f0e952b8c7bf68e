using OvirtSpm.Contracts;
using OvirtSpm.Storage.Files.Kernel;

namespace OvirtSpm.Files.Tests;

/// A share whose old disks may be taken in often has the domain on it, too.
public sealed class AllowedPathsTests
{
    [Fact]
    [Trait("suite", "local")]
    public async Task A_volume_of_a_domain_is_not_taken_in_where_its_share_is_allowed()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "the list has to belong to root");
        using var share = await OvirtShare.CreateAsync("LOCALFS");
        var above = Path.GetDirectoryName(share.Path)!;
        var (list, disk) = (Path.Combine(above, "allowed"), Path.Combine(above, "disk"));
        File.WriteAllText(disk, "x");
        // As an editor on another system saves it.
        File.WriteAllText(list, $"\uFEFF# disks\r\n\r\n  {above}/ \r\n");
        File.SetUnixFileMode(list, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        var paths = new AllowedPaths(list);

        Assert.Equal(0, paths.Link(disk, Path.Combine(above, "taken")));
        var refusal = Assert.Throws<Refusal>(() => paths.Link(share.At($"images/{OvirtShare.Image}/{OvirtShare.Volume}"), Path.Combine(above, "stolen")));
        Assert.Contains("belongs to the storage domain", refusal.Message, StringComparison.Ordinal);
        Assert.False(File.Exists(Path.Combine(above, "stolen")));

        // A repeated adoption removes the file's old name, which must not be the volume's.
        var volume = $"images/{OvirtShare.Image}/{OvirtShare.Volume}";
        using var files = new LinuxShare(share.Path, list);
        await Assert.ThrowsAsync<Refusal>(() => files.ForgetAsync($"{share.Path}//{volume}", volume));
        Assert.True(File.Exists(share.At(volume)));
    }
}
