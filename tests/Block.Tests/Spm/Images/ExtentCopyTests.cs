using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Devices;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Block.Tests.Spm.Images;

public sealed class ExtentCopyTests
{
    const int Mib = 1 << 20;

    [Fact]
    public async Task A_copy_leaves_room_for_guests_while_the_target_is_slow()
    {
        var target = new MemoryDevice(16 * Mib);
        target.Hang();
        var copying = ExtentCopy.RunAsync("v", (offset, into) =>
        {
            into.Span.Fill((byte)(1 + offset / Mib));
            return Task.CompletedTask;
        }, [new(target, 0, 16 * Mib)], () => true, _ => { }, default);

        Assert.Equal(2, target.Hanging);
        target.Unhang();
        await copying;
        Assert.Equal(16, target.Calls.Count(call => call.EndsWith($" {Mib}", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Holes_are_not_read_but_erase_the_old_data_of_the_target()
    {
        var (target, read) = (new MemoryDevice(12 * Mib), 0);
        target.Bytes.AsSpan().Fill(0xEE);

        await ExtentCopy.RunAsync("v", (_, into) =>
        {
            into.Span.Fill(7);
            read += into.Length;
            return Task.CompletedTask;
        }, [new(target, 6 * Mib, 6 * Mib), new(target, 0, 6 * Mib)], () => true, _ => { }, default,
            runs: DiskRuns.Around([(5 * Mib + 1, 2 * Mib - 2)], 12 * Mib));

        Assert.Equal((2 * Mib, 2 * Mib), (read, target.Bytes.AsSpan().Count((byte)7)));
        Assert.False(target.Bytes.AsSpan(Mib, 10 * Mib).ContainsAnyExcept((byte)0));
    }
}
