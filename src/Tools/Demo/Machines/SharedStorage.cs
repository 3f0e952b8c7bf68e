using System.Globalization;

namespace OvirtSpm.Tools.Demo.Machines;

/// <summary>A file system on a dedicated loop device, whose I/O is counted.</summary>
sealed class SharedStorage : IDisposable
{
    readonly LoopDevice device;

    SharedStorage(LoopDevice device, string path) => (this.device, Path) = (device, path);

    /// <summary>The mount point.</summary>
    public string Path { get; }

    /// <summary>Creates the stand-in for a shared array or file server.</summary>
    public static async Task<SharedStorage> CreateAsync(string file, string path, long bytes)
    {
        using (var image = File.OpenHandle(file, FileMode.CreateNew, FileAccess.Write))
        {
            RandomAccess.SetLength(image, bytes);
        }
        await HostTool.RunAsync("e2fsprogs", "mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", file);
        var device = LoopDevice.Attach(file, 512, writable: true);
        Directory.CreateDirectory(path);
        await HostTool.RunAsync("mount", "mount", "-o", "noatime", device.Path, path);
        return new SharedStorage(device, path);
    }

    /// <summary>Runs an action and returns the device's I/O during it.</summary>
    public async Task<Load> CountAsync(string what, Func<Task> act)
    {
        var before = await ReadAsync();
        await act();
        var after = await ReadAsync();
        return new Load(what, after.Requests - before.Requests, after.Bytes - before.Bytes);
    }

    public void Dispose() => device.Dispose();

    /// <remarks>
    /// See the kernel's Documentation/block/stat.rst: fields 1 and 5 count requests, and fields 3 and 7 count 512-byte sectors.
    /// </remarks>
    async Task<(long Requests, long Bytes)> ReadAsync()
    {
        // Flush first, so that cached writes are counted.
        await HostTool.RunAsync("coreutils", "sync", "-f", Path);
        var fields = (await File.ReadAllTextAsync($"/sys/block/{System.IO.Path.GetFileName(device.Path)}/stat")).Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(field => long.Parse(field, CultureInfo.InvariantCulture)).ToArray();
        return (fields[0] + fields[4], (fields[2] + fields[6]) * 512);
    }
}

/// <summary>The I/O that a workload caused on the shared storage.</summary>
sealed record Load(string What, long Requests, long Bytes);
