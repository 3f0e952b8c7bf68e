using OvirtSpm.Contracts;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Linux.Tests.Processes;

public sealed class RealPathTests : IDisposable
{
    readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("spm-links-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public void A_relative_link_is_followed_from_the_real_place_of_its_directory()
    {
        var root = RealPath.OfDirectory(folder.FullName);
        Directory.CreateDirectory($"{root}/a/b");
        File.WriteAllText($"{root}/a/größe", "");
        File.CreateSymbolicLink($"{root}/a/b/link", "../größe");
        Directory.CreateSymbolicLink($"{root}/short", "a/b");
        File.CreateSymbolicLink($"{root}/loop", "loop");

        Assert.Equal($"{root}/a/größe", RealPath.Of($"{root}/short/link"));
        Assert.Equal($"{root}/a/b", RealPath.OfDirectory($"{root}/short"));
        Assert.Null(RealPath.Of($"{root}/loop"));
        var refused = Assert.Throws<Refusal>(() => RealPath.OfDirectory($"{root}/none"));
        Assert.Equal($"{root}/none cannot be opened: No such file or directory (errno 2).", refused.Message);
    }
}
