using System.Globalization;

namespace OvirtSpm.Tools.Demo.Machines;

/// <summary>A file system in a file, on a block device of its own that counts what it is asked.</summary>
sealed class SharedStorage : IDisposable
{
    readonly LoopDevice device;

    SharedStorage(LoopDevice device, string path) => (this.device, Path) = (device, path);

    /// <summary>Where it is mounted.</summary>
    public string Path { get; }

    /// <summary>Stands for the array or the server that all hosts share.</summary>
    public static async Task<SharedStorage> MakeAsync(string file, string path, long bytes)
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

    /// <summary>What the device was asked while this ran.</summary>
    public async Task<Load> CountAsync(string what, Func<Task> act)
    {
        var before = await ReadAsync();
        await act();
        var after = await ReadAsync();
        return new Load(what, after.Requests - before.Requests, after.Bytes - before.Bytes);
    }

    public void Dispose() => device.Dispose();

    /// <remarks>Source: the kernel's Documentation/block/stat.rst. Requests are numbers 1 and 5, sectors of 512 bytes 3 and 7.</remarks>
    async Task<(long Requests, long Bytes)> ReadAsync()
    {
        // What is only in memory has not been asked of it yet.
        await HostTool.RunAsync("coreutils", "sync", "-f", Path);
        var fields = (await File.ReadAllTextAsync($"/sys/block/{System.IO.Path.GetFileName(device.Path)}/stat")).Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(field => long.Parse(field, CultureInfo.InvariantCulture)).ToArray();
        return (fields[0] + fields[4], (fields[2] + fields[6]) * 512);
    }
}

/// <summary>What the shared storage was asked for some work.</summary>
sealed record Load(string What, long Requests, long Bytes);
