using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Linux;

namespace OvirtSpm.EndToEnd.Images;

/// <summary>What a merge is said to need against what QEMU's own commit takes.</summary>
[Trait("suite", "formats")]
public sealed class ImageUnionTests
{
    const long Mib = 1 << 20;

    /// <param name="options">Of the lower image.</param>
    /// <param name="mostBytes">Said at most beyond what QEMU took.</param>
    [Theory]
    [InlineData("", "write 0 40M", "write 0 40M", 1 * Mib)] // the same blocks again: nothing is needed
    [InlineData("", "write 0 20M", "write 10M 30M", 1 * Mib)]
    [InlineData("", "write 0 1M", "write -z 0 60M", 2 * Mib)] // QEMU gives up what it had
    [InlineData("compat=0.10", "write 0 1M", "write -z 0 60M", 61 * Mib)]
    [InlineData("", "write -c 0 20M", "write 0 20M", 3 * Mib)]
    [InlineData("cluster_size=4k", "write 3k 9M", "write 1M 20M", 1 * Mib)]
    [InlineData("cluster_size=128k", "write 0 1M", "write -z 2112k 24M", 1 * Mib)]
    [InlineData("cluster_size=1M", "write 0 1M", "write -z 2M 60M", 8 * Mib)]
    [InlineData("cluster_size=1M", "write 0 1M", "write -z 2M 51264k", 8 * Mib)]
    [InlineData("extended_l2=on", "write 1k 9M", "write 1M 20M", 1 * Mib)]
    public async Task No_commit_reaches_further_than_was_said_and_little_is_said_too_much(string options, string below, string above, long mostBytes)
    {
        using var qemu = new QemuImages();
        var lower = await qemu.CreateAsync("lower", options, "64M");
        await qemu.WriteAsync(lower, below);
        var upper = await qemu.CreateAsync("upper", "", "", "-b", lower, "-F", "qcow2");
        await qemu.WriteAsync(upper, above);
        var said = await SaidAsync(upper, lower, 64 * Mib);
        await qemu.ImgAsync(upper, "commit", "-q", "-d");
        Assert.InRange(said - await EndAsync(lower), 0, mostBytes);
    }

    [Theory]
    [InlineData(1, 8)]
    public Task Random_images_need_no_more_than_was_said(int seed, int pairs) => RunAsync(seed, pairs);

    [Fact(Explicit = true)]
    public Task Three_hundred_random_images_need_no_more_than_was_said() => RunAsync(99, 300);

    static async Task RunAsync(int seed, int pairs)
    {
        for (var number = 0; number < pairs; number++)
        {
            var random = new Random((seed * 100_000) + number);
            using var qemu = new QemuImages();
            var options = $"cluster_size={1 << random.Next(12, 22)}";
            var (size, larger) = ((8 + random.Next(24)) * Mib, random.Next(2) * 16 * Mib);
            var lower = await qemu.CreateAsync("lower", options, $"{size}");
            await qemu.WriteAsync(lower, Commands(random, size));
            if (random.Next(4) == 0)
            {
                await qemu.ImgAsync(lower, "snapshot", "-c", "s");
            }
            if (random.Next(3) == 0)
            {
                await qemu.AnyAsync("bitmap", "--add", "-f", "qcow2", "-g", "64k", lower, "b");
            }
            var upper = await qemu.CreateAsync("upper", $"cluster_size={1 << random.Next(12, 18)}", $"{size + larger}", "-b", lower, "-F", "qcow2");
            await qemu.WriteAsync(upper, [LongZeros(random, size + larger), .. Commands(random, size + larger)]);
            var said = await SaidAsync(upper, lower, size + larger);
            await qemu.ImgAsync(upper, "commit", "-q", "-d");
            var end = await EndAsync(lower);
            Assert.True(said >= end, $"seed {seed}, pair {number}, {options}: {said} bytes were said, it has {end}");
        }
    }

    static string[] Commands(Random random, long size) => [.. Enumerable.Range(0, random.Next(1, 20)).Select(_ =>
    {
        var at = random.NextInt64(size / 512) * 512;
        var length = Math.Min(size - at, (1 + random.Next(random.Next(2) == 0 ? 64 : 8192)) * 512L);
        return random.Next(4) switch { 0 => $"write -z {at} {length}", 1 => $"discard {at} {length}", _ => $"write -P {1 + random.Next(255)} {at} {length}" };
    })];

    /// <summary>Like a trim, this can span several of the commit's requests, and may be aligned to the largest clusters.</summary>
    static string LongZeros(Random random, long size)
    {
        var unit = random.Next(2) == 0 ? 64L << 10 : 2 * Mib;
        var first = random.NextInt64(size / unit / 2);
        var count = random.NextInt64(1, (size / unit) - first + 1);
        return $"write -z -u {first * unit} {count * unit}";
    }

    static async Task<long> SaidAsync(string upper, string lower, long capacity)
    {
        using var above = ImageFile.Open(upper);
        using var below = ImageFile.Open(lower);
        return await Qcow2Union.EndAsync(above, below, capacity);
    }

    static async Task<long> EndAsync(string path)
    {
        using var file = ImageFile.Open(path);
        return (await Qcow2End.FindAsync(file)).EndOffset;
    }
}
