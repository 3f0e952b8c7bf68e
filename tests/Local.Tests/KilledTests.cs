using System.Diagnostics;
using System.Text.RegularExpressions;
using OvirtSpm.Contracts;
using OvirtSpm.Storage.Local;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Local.Tests;

/// The program is killed at each of its calls that change something. Whoever comes next finds what was there before, or what was asked for, and nothing else.
[Trait("suite", "local")]
public partial class KilledTests(BtrfsDisk disk)
{
    /// <summary>The store works on one thread, so that the kernel's tracer counts its calls in their order.</summary>
    const string Changes = "mkdir,rename,renameat2,unlink,ioctl,fsync,ftruncate,fallocate";

    const string NewDisk = "--alias new --uuid 11111111-1111-4111-8111-111111111111";

    [Theory]
    [InlineData("fetch and create", $"volume create --parent deb {NewDisk}", Explicit = true)]
    [InlineData("empty disk", $"volume create --size 32M --preallocate {NewDisk}")]
    [InlineData("delete", "volume delete db")]
    [InlineData("template of a volume", "volume template db", Explicit = true)]
    [InlineData("reset", "volume activate kiosk", Explicit = true)]
    public async Task Killed_at_any_call_an_operation_happened_or_did_not(string name, string command)
    {
        Tool.Needs("strace");
        image = disk.Outside($"{Guid.NewGuid():n}.raw");
        await File.WriteAllBytesAsync(image, [.. Enumerable.Repeat((byte)'t', 1 << 20)], TestContext.Current.CancellationToken);

        var path = await PrepareAsync();
        var before = await DescribeAsync(path);
        var trace = disk.Outside($"{Guid.NewGuid():n}.txt");
        Assert.Equal(0, Run(path, command, "-o", trace, "-e", $"trace={Changes}"));
        var after = await DescribeAsync(path);
        // A fetch is a step of its own: the template may be there, and the volume not yet.
        string[] possible = [before, after, before.Replace("deb template elsewhere 0", $"deb template ready {1 << 20}", StringComparison.Ordinal)];

        var calls = File.ReadLines(trace).Select(line => Call().Match(line)).Where(call => call.Success).CountBy(call => (Thread: call.Groups[1].Value, Name: call.Groups[2].Value))
            .GroupBy(calls => calls.Key.Name).Select(calls => (Name: calls.Key, Count: calls.Max(one => one.Value))).ToList();
        Assert.True(calls.Sum(call => call.Count) > 5, $"{name}: {string.Join(", ", calls)}");
        var kills = 0;
        foreach (var call in calls.SelectMany(call => Enumerable.Range(1, call.Count).Select(number => $"{call.Name}:signal=KILL:when={number}")))
        {
            path = await PrepareAsync();
            kills += Run(path, command, "-o", "/dev/null", "-e", $"trace={Changes}", "-e", $"inject={call}") == 0 ? 0 : 1;
            var now = await DescribeAsync(path);
            Assert.True(possible.Contains(now), $"killed at {call}:\n{now}\nis neither\n{before}\nnor\n{after}");
        }
        // Threads share the calls as they like: of the last ones of a thread some may not come.
        Assert.True(kills > 5, $"{name}: {kills} kills of {string.Join(", ", calls)}");
        TestContext.Current.SendDiagnosticMessage($"{name}: {kills} kills of {string.Join(", ", calls)}");
    }

    [Theory]
    [InlineData("raw")]
    [InlineData("qcow2")]
    [InlineData("vmdk")]
    public async Task An_export_whose_flush_fails_does_not_replace_the_earlier_file(string format)
    {
        Tool.Needs("strace");
        var (path, target) = (await PrepareAsync(), disk.Outside($"{Guid.NewGuid():n}.img"));
        var command = $"volume export db {target} --format {format} --force";
        Assert.Equal(0, Run(path, command, "-o", "/dev/null", "-e", "trace=fsync"));
        await File.WriteAllTextAsync(target, "earlier export");

        Assert.Equal(1, Run(path, command, "-o", "/dev/null", "-e", "trace=fsync", "-e", "inject=fsync:error=EIO"));

        Assert.Equal("earlier export", await File.ReadAllTextAsync(target));
    }

    [Fact]
    public async Task An_export_leaves_no_file_if_the_flush_of_its_directory_fails()
    {
        Tool.Needs("strace");
        var (path, folder) = (await PrepareAsync(), Directory.CreateDirectory(disk.Outside($"{Guid.NewGuid():n}")).FullName);
        var command = $"volume export db {folder}/db.raw --format raw";

        Assert.Equal(1, Run(path, command, "-o", "/dev/null", "-P", folder, "-e", "trace=fsync", "-e", "inject=fsync:error=EIO"));

        Assert.Empty(Directory.GetFileSystemEntries(folder));
    }

    string image = "";

    async Task<string> PrepareAsync()
    {
        var path = await disk.NewDomainAsync();
        await using var pool = await disk.OwnAsync(path);
        // Known by its address only: the program itself reaches the file.
        await pool.Store.RegisterAsync(new VolumeNotes(Guid.Parse("22222222-2222-4222-8222-222222222222"), VolumeContent.Disk, 0) { Alias = "deb", IsTemplate = true, From = new($"file://{image}", "raw") });
        await pool.CreateAsync("db");
        await pool.CreateAsync("golden", 8 << 20);
        await pool.Pool.AskAsync(new VolumeChange.MakeTemplate { Volume = "golden" });
        await pool.CreateAsync("kiosk", parent: "golden");
        await pool.Pool.AskAsync(new VolumeChange.Set(Resets: true) { Volume = "kiosk" });
        return path;
    }

    /// <summary>As the next owner finds it.</summary>
    async Task<string> DescribeAsync(string path)
    {
        await using var pool = await disk.OwnAsync(path);
        Assert.Empty(Directory.EnumerateFileSystemEntries($"{path}/part"));
        Assert.All(await pool.Store.CheckAsync(), finding => Assert.True(finding.Ok, finding.Text));
        return string.Join('\n', (await pool.Pool.AskAsync(new ListVolumesRequest()))
            .Select(volume => $"{volume.Alias} {volume.Role} {volume.State} {volume.VirtualSizeBytes} {volume.Allocation}").Order(StringComparer.Ordinal));
    }

    /// <returns>Its exit code.</returns>
    int Run(string path, string command, params string[] tracing)
    {
        var start = new ProcessStartInfo("strace", ["-f", "-qq", .. tracing, Path.Combine(AppContext.BaseDirectory, "spm"), .. command.Split(' '), "--domain", path])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
            Environment = { ["DOTNET_ThreadPool_ForceMaxWorkerThreads"] = "1", ["DOTNET_EnableDiagnostics"] = "0", ["SPM_KEPT"] = disk.Kept },
        };
        using var process = Process.Start(start)!;
        var errors = process.StandardError.ReadToEndAsync();
        process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        // A tool that it runs may be the one that is killed.
        Assert.True(process.ExitCode is 0 or 1 or 137 or 9, $"{process.ExitCode}: {errors.Result}");
        return process.ExitCode;
    }

    [GeneratedRegex(@"^(\d+) +(\w+)\(")]
    private static partial Regex Call();
}
