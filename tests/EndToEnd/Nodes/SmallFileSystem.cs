using OvirtSpm.EndToEnd.Nbd;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>A file system of its own that can be filled without harm.</summary>
sealed class SmallFileSystem : IDisposable
{
    readonly string image = System.IO.Path.GetTempFileName();

    public string Path { get; } = Directory.CreateTempSubdirectory("spm-small-").FullName;

    string Filler => System.IO.Path.Combine(Path, "filler");

    /// <param name="bytes">What is free in it, about.</param>
    public static async Task<SmallFileSystem> MountAsync(long bytes, bool btrfs = false)
    {
        var made = new SmallFileSystem();
        await using (var file = new FileStream(made.image, FileMode.Open))
        {
            file.SetLength(btrfs ? 1L << 30 : 2 * bytes);
        }
        // Mixed: data and metadata end at the same moment.
        await (btrfs ? NbdTool.RunAsync("mkfs.btrfs", "-q", "-M", made.image) : NbdTool.RunAsync("mkfs.ext4", "-q", "-m", "0", "-F", made.image));
        await NbdTool.RunAsync("mount", "-o", "loop", made.image, made.Path);
        var free = new DriveInfo(made.Path).AvailableFreeSpace;
        using var filler = File.OpenHandle(made.Filler, FileMode.CreateNew, FileAccess.Write, preallocationSize: free - bytes);
        return made;
    }

    public void MakeRoom() => File.Delete(Filler);

    public void Dispose()
    {
        NbdTool.RunAsync("umount", "-l", Path).GetAwaiter().GetResult();
        Directory.Delete(Path);
        File.Delete(image);
    }
}
