using FsCheck;
using FsCheck.Fluent;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Local.Tests.Btrfs;
using OvirtSpm.Tests;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.SpmNode.Tests.Qemu;

[Trait("suite", "formats")]
public sealed class DifferenceImageTests
{
    const int Block = 4096;

    /// However runs meet inside the image's clusters: laid over the former disk it is the new one, and what is the same is only read beside a change.
    [Fact]
    public void Laid_over_the_former_disk_it_is_the_new_one()
    {
        var parts = Gen.Choose(0, 2).Zip(Gen.Choose(1, 70)).NonEmptyListOf();
        Check.One(PropertyRuns.Of(400), Prop.ForAll(Arb.From(parts), drawn =>
        {
            var runs = new List<DiskRun>();
            foreach (var (kind, blocks) in drawn)
            {
                runs.Add(new DiskRun(runs.Sum(run => run.Length), blocks * Block, Zero: kind == 0, Same: kind == 1));
            }
            var size = (int)runs.Sum(run => run.Length);
            var former = new byte[size];
            for (var at = 0; at < size; at += Block)
            {
                former.AsSpan(at, Block).Fill((byte)(1 + (at / Block % 100)));
            }
            var now = former.ToArray();
            foreach (var run in runs.Where(run => !run.Same))
            {
                now.AsSpan((int)run.Start, (int)run.Length).Fill(run.Zero ? (byte)0 : (byte)200);
            }
            var read = new bool[size / Block];
            var file = new MemoryStream();
            Increment(file, size, runs).WriteAsync(piece => piece.ForDataAsync((at, buffer) =>
            {
                read.AsSpan((int)at / Block, buffer.Length / Block).Fill(true);
                now.AsMemory((int)at, buffer.Length).CopyTo(buffer);
                return Task.CompletedTask;
            }), new Progress<double>(), CancellationToken.None).GetAwaiter().GetResult();

            var laidOver = LaidOver.ReadAsync(former, file.ToArray()).GetAwaiter().GetResult();
            Assert.Equal((size, size), (laidOver.Length, laidOver.AsSpan().CommonPrefixLength(now)));
            foreach (var run in runs.Where(run => run.Same))
            {
                var (first, last) = ((run.Start + Qcow2Writer.ClusterBytes - 1) / Qcow2Writer.ClusterBytes, (run.Start + run.Length) / Qcow2Writer.ClusterBytes);
                for (var block = first * 16; block < last * 16; block++)
                {
                    Assert.False(read[block], $"block {block} is the same, and was read");
                }
            }
        }));
    }

    [Fact]
    public async Task QEMU_finds_no_fault_in_one_of_a_large_disk_with_changes_far_apart()
    {
        Tool.Needs("qemu-img");
        using var scratch = new ScratchFile(0);
        const long size = (8192L << 30) - Block, piece = 3 << 20;
        // Each end of the disk, and both sides of where the tables of the image change.
        long[] places = [0, (512L << 20) - piece, 512L << 20, 5000L << 30, size - piece];
        var runs = new List<DiskRun>();
        foreach (var place in places)
        {
            if (runs.Sum(run => run.Length) is var told && told < place)
            {
                runs.Add(new DiskRun(told, place - told, Zero: false, Same: true));
            }
            runs.Add(new DiskRun(place, piece, Zero: false));
        }
        await using (var file = File.Create(scratch.Path))
        {
            await Increment(file, size, runs).WriteAsync(piece => piece.ForDataAsync((at, buffer) =>
            {
                buffer.Span.Fill(7);
                return Task.CompletedTask;
            }), new Progress<double>(), TestContext.Current.CancellationToken);
        }
        Tool.Run("qemu-img", "check", "-f", "qcow2", scratch.Path);
        foreach (var place in places)
        {
            Assert.DoesNotContain("verification failed", Tool.Run("qemu-io", "-f", "qcow2", "-r", "-c", $"read -P 7 {place} {piece}", scratch.Path));
        }
    }

    static DifferenceImage Increment(Stream file, long size, List<DiskRun> runs) => new(new(file, size) { IsIncrement = true }, runs);
}
