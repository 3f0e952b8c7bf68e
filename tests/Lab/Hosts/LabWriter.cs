using System.Globalization;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.Lab.Hosts;

/// <summary>What a guest does to its disk, without the guest: QEMU has the image open as a guest's would be (F2), and writes block after block.</summary>
internal sealed class LabWriter
{
    private const int BlockBytes = 4096;

    private readonly ILabShell _where;
    private readonly string _image, _directory;
    private readonly Task<ToolOutcome> _running;

    private LabWriter(ILabShell where, string image, string directory)
    {
        (_where, _image, _directory) = (where, image, directory);
        // Its answers come line by line, not when it ends.
        _running = where.RunAsync($$"""
            cd {{directory}}
            n=0
            while [ ! -e stop ]; do
                echo "write -P $((n % 250 + 1)) $((n * {{BlockBytes}})) {{BlockBytes}}"
                n=$((n + 1))
                sleep 0.2
            done | stdbuf -oL qemu-io --image-opts {{Options(image)}} >said 2>&1
            """, TimeSpan.FromHours(1));
    }

    /// <summary>What QEMU said to each write.</summary>
    public string Said => File.Exists($"{_directory}/said") ? File.ReadAllText($"{_directory}/said") : "";

    /// <summary>The bytes where a write was acknowledged.</summary>
    private IReadOnlyList<long> Written =>
        [.. Said.Split('\n').Where(line => line.Contains($"wrote {BlockBytes}/{BlockBytes} bytes at offset ", StringComparison.Ordinal)).Select(line => long.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture))];

    /// <param name="image">A qcow2 on the share.</param>
    public static async Task<LabWriter> StartAsync(ILabShell where, string image)
    {
        var writer = new LabWriter(where, image, Directory.CreateDirectory(Path.Combine(where.Share, $"writer-{Guid.NewGuid():N}")).FullName);
        await writer.WritesOnAsync();
        return writer;
    }

    /// <summary>For qemu-io.</summary>
    public static string Options(string image) => $"driver=qcow2,file.driver=file,file.filename={image},file.locking=on,cache.direct=on";

    /// <summary>Waits until more writes were acknowledged.</summary>
    public async Task WritesOnAsync()
    {
        var before = Written.Count;
        await LabWait.UntilAsync(LabWait.Patience, () => $"QEMU writes: {before} so far; {Said}", () =>
        {
            Assert.DoesNotContain("write failed", Said);
            return Task.FromResult(Written.Count > before + 1);
        });
    }

    /// <summary>Waits until a write was refused.</summary>
    public Task IsRefusedAsync() => LabWait.UntilAsync(LabWait.Patience, () => $"a write is refused: {Said}", () => Task.FromResult(Said.Contains("write failed: Input/output error", StringComparison.Ordinal)));

    public async Task StopAsync()
    {
        await File.WriteAllTextAsync($"{_directory}/stop", "");
        await _running.WaitAsync(LabWait.Patience);
    }

    /// <summary>Stops it, and reads all that was acknowledged.</summary>
    /// <returns>How many writes those are.</returns>
    public async Task<int> VerifyAsync()
    {
        await StopAsync();
        Assert.DoesNotContain("failed", Said);
        var written = Written;
        await File.WriteAllLinesAsync($"{_directory}/reads", written.Select(offset => $"read -q -P {(offset / BlockBytes % 250) + 1} {offset} {BlockBytes}"));
        // Its prompts are all that it prints when every block is as it was written.
        Assert.Equal("", (await _where.DoAsync($"qemu-io --image-opts {Options(_image)} <{_directory}/reads 2>&1")).Replace("qemu-io> ", "", StringComparison.Ordinal).Trim());
        return written.Count;
    }
}
