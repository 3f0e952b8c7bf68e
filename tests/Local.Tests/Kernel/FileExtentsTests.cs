using FsCheck;
using FsCheck.Fluent;
using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.Local.Kernel;
using OvirtSpm.Tests;

namespace OvirtSpm.Local.Tests.Kernel;

public sealed class FileExtentsTests
{
    const int Block = 4096;

    /// Whatever happened to a disk since a snapshot: what is told of each block gives the disk when it is done to the snapshot, and blocks that nobody
    /// touched are not read.
    [Fact]
    public void What_changed_since_a_snapshot_is_all_that_has_to_be_copied()
    {
        var changes = Gen.Choose(0, 9).Zip(Gen.Choose(0, 47)).Zip(Gen.Choose(1, 12)).Select(drawn => new Change(drawn.Item1.Item1, drawn.Item1.Item2, drawn.Item2)).ListOf();
        Check.One(PropertyRuns.Of(3000), Prop.ForAll(Arb.From(changes.Zip(changes).Zip(Gen.Choose(0, 15))), drawn =>
        {
            var ((before, after), growth) = drawn;
            var device = new Device();
            var former = new File(48, device);
            former.Do(before, []);
            var now = new File(former, growth);
            var touched = now.Do(after, [.. former.Places]);

            var runs = FileExtents.Compare(now.Extents(), former.Extents(), now.Blocks.Length * (long)Block);

            Assert.Equal(now.Blocks.Length * (long)Block, runs.Sum(run => run.Length));
            Assert.All(runs.Zip(runs.Skip(1)), pair => Assert.True(pair.First.Start + pair.First.Length == pair.Second.Start && pair.First.Kind != pair.Second.Kind));
            for (var i = 0; i < now.Blocks.Length; i++)
            {
                var kind = runs.Last(run => run.Start <= i * (long)Block).Kind;
                var read = kind switch { RunKind.Zero => 0, RunKind.Data => now.Read(i), _ => i < former.Blocks.Length ? former.Read(i) : 0 };
                Assert.Equal(now.Read(i), read);
                Assert.True(touched.Contains(i) || kind == RunKind.Same || now.Blocks[i].IsHidden, $"block {i} was not touched, and counts as {kind}");
            }
        }));
    }

    [Fact]
    public void Without_a_former_state_only_what_was_written_is_data()
    {
        FileExtents.Extent[] extents = [new(Block, Block, 0, false, false), new(2 * Block, Block, 9 * Block, true, false), new(3 * Block, Block, null, false, false)];
        Assert.Equal(
            [new(0, Block, RunKind.Zero), new(Block, Block, RunKind.Data), new(2 * Block, Block, RunKind.Zero), new(3 * Block, Block, RunKind.Data), new(4 * Block, Block, RunKind.Zero)],
            FileExtents.Compare(extents, null, 5 * Block));
    }

    readonly record struct Change(int What, int At, int Length);

    /// <param name="Place">Null: a hole.</param>
    /// <param name="IsHidden">The file system does not say where it is.</param>
    readonly record struct Placed(int? Place, bool IsUnwritten, bool IsHidden);

    /// <summary>A number at each place; none comes twice.</summary>
    sealed class Device
    {
        readonly List<int> numbers = [];
        int last;

        public int this[int place] => numbers[place];

        public int Take()
        {
            numbers.Add(++last);
            return numbers.Count - 1;
        }

        public void Write(int place) => numbers[place] = ++last;
    }

    /// <summary>A naive file: each block has a place on the device.</summary>
    sealed class File
    {
        readonly Device device;

        public File(int blocks, Device device) => (Blocks, this.device) = (new Placed[blocks], device);

        public File(File other, int growth) => (Blocks, device) = ([.. other.Blocks, .. new Placed[growth]], other.device);

        public Placed[] Blocks { get; }

        public IEnumerable<int> Places => Blocks.Select(block => block.Place).OfType<int>();

        public int Read(int block) => Blocks[block] is { Place: { } place, IsUnwritten: false } ? device[place] : 0;

        /// <param name="kept">Places that others have, too: what is written there goes elsewhere.</param>
        /// <returns>The blocks that were touched.</returns>
        public HashSet<int> Do(IEnumerable<Change> changes, HashSet<int> kept)
        {
            var touched = new HashSet<int>();
            foreach (var change in changes)
            {
                for (var i = change.At; i < Math.Min(change.At + change.Length, Blocks.Length); i++)
                {
                    touched.Add(i);
                    Blocks[i] = change.What switch
                    {
                        0 or 1 => default,
                        2 => Blocks[i].Place is null ? new Placed(device.Take(), true, false) : Blocks[i],
                        3 => Write(i, kept) with { IsHidden = true },
                        _ => Write(i, kept),
                    };
                }
            }
            return touched;
        }

        public IReadOnlyList<FileExtents.Extent> Extents()
        {
            var found = new List<FileExtents.Extent>();
            for (var i = 0; i < Blocks.Length; i++)
            {
                if (Blocks[i] is not { Place: { } place } block)
                {
                    continue;
                }
                var next = new FileExtents.Extent(i * (long)Block, Block, block.IsHidden ? null : place * (long)Block, block.IsUnwritten, false);
                // As file systems do it, neighbours are sometimes one extent.
                if (i % 3 != 0 && found is [.., var last] && last.End == next.Start && last.IsUnwritten == next.IsUnwritten && last.Device is { } at && at + last.Length == next.Device)
                {
                    found[^1] = last with { Length = last.Length + Block };
                }
                else
                {
                    found.Add(next);
                }
            }
            return found;
        }

        Placed Write(int block, HashSet<int> kept)
        {
            var place = Blocks[block].Place is { } own && !kept.Contains(own) ? own : device.Take();
            device.Write(place);
            return new Placed(place, false, false);
        }
    }
}
