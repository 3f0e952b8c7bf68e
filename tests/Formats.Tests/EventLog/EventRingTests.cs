using FsCheck.Fluent;
using OvirtSpm.Formats.EventLog;
using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Formats.Tests.EventLog;

public class EventRingTests
{
    [Theory]
    [InlineData(512)]
    [InlineData(4096)]
    public void What_was_written_is_read_back_across_epochs(int sectorSize)
    {
        var disk = new EventDisk(sectorSize);
        Assert.Empty(disk.Texts());
        var first = disk.Begin(3);
        disk.Write(first, EventDisk.Entry(1, "ü\u001b[2J"), EventDisk.Entry(2));
        disk.Write(first, EventDisk.Entry(3));
        disk.Write(disk.Begin(4), EventDisk.Entry(4, "next"));

        Assert.Equal(["1 ü\u001b[2J", "2 x", "3 x", "4 next"], disk.Texts());
        var entry = disk.Read().EntriesOf("pool")[3];
        Assert.Equal((5L, "w", 7, "event/1"), (entry.Ticks, entry.Writer, entry.Codec, entry.Manifest));
    }

    /// The write of epoch 5 was let through, and lands when epoch 6 has gone on from what was there.
    [Fact]
    public void What_a_frozen_SPM_still_writes_is_void()
    {
        var disk = new EventDisk(512);
        var frozen = disk.Begin(5);
        disk.Write(frozen, EventDisk.Entry(1), EventDisk.Entry(2));
        var late = frozen.Next([[EventDisk.Entry(3, "late")]]);
        var next = disk.Begin(6);
        disk.Write(next, EventDisk.Entry(3, "next"));
        disk.Land(late);

        Assert.Equal(["1 x", "2 x", "3 next"], disk.Texts());
        disk.Write(next, EventDisk.Entry(4));
        disk.Write(disk.Begin(7), EventDisk.Entry(5));
        Assert.Equal(["1 x", "2 x", "3 next", "4 x", "5 x"], disk.Texts());
    }

    [Fact]
    public void Nothing_that_may_still_land_meets_what_the_next_epochs_write_whatever_has_been_written_before() =>
        Forall.Of(
            from size in Gen.Elements(512, 4096)
            from blocks in Gen.Choose(0, EventRing.SizeBytes / size)
            from bytes in Gen.Choose(1, EventRing.LargestBlockBytes / size)
            select (End: blocks * size, Bytes: bytes * size),
            drawn =>
            {
                var late = (At: EventRing.OffsetAfter(drawn.End, drawn.Bytes), drawn.Bytes);
                var writes = Enumerable.Range(8, 4).Select(epoch => (At: EventRing.BeginOf((ulong)epoch, drawn.End), Bytes: EventRing.LargestBlockBytes)).Append(late).OrderBy(write => write.At).ToList();
                Assert.All(writes, write => Assert.Equal(write.At / EventRing.SegmentBytes, (write.At + write.Bytes - 1) / EventRing.SegmentBytes));
                Assert.All(writes.Zip(writes.Skip(1)), pair => Assert.True(pair.First.At + pair.First.Bytes <= pair.Second.At));
            });

    [Fact]
    public void Each_group_is_whole_in_one_block_and_a_too_large_one_is_known_before()
    {
        var disk = new EventDisk(512);
        var writer = disk.Begin(1);
        List<IReadOnlyList<EventEntry>> groups = [.. Enumerable.Range(0, 60).Select(i => (IReadOnlyList<EventEntry>)[EventDisk.Entry(2 * i + 1, new string('a', 150)), EventDisk.Entry(2 * i + 2)])];
        var blocks = 0;
        for (var done = 0; done < groups.Count; blocks++)
        {
            var write = writer.Next([.. groups.Skip(done)]);
            Assert.True(write.Bytes.Length <= EventRing.LargestBlockBytes);
            Assert.Equal(2 * write.Groups, write.Block.Entries.Length);
            disk.Land(write);
            writer.Landed(write.Block);
            done += write.Groups;
        }

        Assert.InRange(blocks, 2, 5);
        Assert.Equal(Enumerable.Range(1, 120).Select(number => (long)number), disk.Read().EntriesOf("pool").Select(entry => entry.Number));
        Assert.False(writer.Fits([EventDisk.Entry(1, new string('a', EventRing.LargestBlockBytes))]));
    }

    [Fact]
    public void The_oldest_lines_make_room_and_the_numbers_go_on()
    {
        var disk = new EventDisk(4096);
        var (number, blocks) = (0L, EventRing.SizeBytes / 4096);
        for (var epoch = 1ul; number < 2 * blocks; epoch++)
        {
            var writer = disk.Begin(epoch);
            for (var i = 0; i < 600; i++)
            {
                disk.Write(writer, EventDisk.Entry(++number));
            }
        }

        var reading = disk.Read();
        var numbers = reading.EntriesOf("pool").Select(entry => entry.Number).ToList();
        Assert.Equal(number, reading.HighestOf("pool"));
        Assert.Equal(number, numbers[^1]);
        Assert.InRange(numbers.Count, blocks * 9 / 10, blocks);
    }

    /// As many hand-overs as a bad week has must not push out what was there before.
    [Fact]
    public void A_hundred_terms_are_remembered()
    {
        var disk = new EventDisk(512);
        for (var epoch = 1; epoch <= 100; epoch++)
        {
            disk.Write(disk.Begin((ulong)epoch), EventDisk.Entry(epoch));
        }

        Assert.Equal(100, disk.Texts().Count());
    }

    [Fact]
    public void Forgotten_entries_are_gone_and_their_numbers_are_not_given_again()
    {
        var disk = new EventDisk(512);
        disk.Write(disk.Begin(1), EventDisk.Entry(1), EventDisk.Entry(2), EventDisk.Entry(1, series: "other"), new EventEntry.Forgotten("pool", 2));

        Assert.Empty(disk.Texts());
        Assert.Equal((2, 1, 0), (disk.Read().HighestOf("pool"), disk.Read().HighestOf("other"), disk.Read().HighestOf("third")));
    }

    [Fact]
    [Trait("sweep", "sim")]
    public void Whoever_knows_the_end_sees_news_by_looking_at_a_few_places() =>
        Forall.Of(
            from size in Gen.Elements(512, 4096)
            from terms in Gen.Choose(1, 30).ListOf()
            from more in Gen.Choose(0, 1)
            select (size, terms: terms.Take(12).ToList(), more),
            drawn =>
            {
                var (disk, number, epoch) = (new EventDisk(drawn.size), 0L, 0ul);
                EventWriter writer = disk.Begin(++epoch);
                foreach (var events in drawn.terms)
                {
                    for (var i = 0; i < events; i++)
                    {
                        disk.Write(writer, EventDisk.Entry(++number, new string('a', (int)(number * 997 % 7000))));
                    }

                    writer = disk.Begin(++epoch);
                }

                disk.Write(writer, EventDisk.Entry(++number));
                var known = disk.Read();
                Assert.False(HasNews());
                disk.Write(drawn.more == 1 ? writer : disk.Begin(epoch + 3), EventDisk.Entry(++number, new string('a', 5000)));
                Assert.True(HasNews());

                bool HasNews() => EventRing.NextBlockRanges(known.EndBytes)
                    .Any(place => disk.Find(place.OffsetBytes, place.LengthBytes).Any(block => block.Number > known.Last));
            },
            cases: Sweep.Count(sample: 10, whole: 60));

    [Fact]
    public void No_bytes_whatever_break_a_reading()
    {
        var disk = new EventDisk(512);
        var writer = disk.Begin(1);
        var blocks = Enumerable.Range(1, 40).Select(number => disk.Write(writer, EventDisk.Entry(number, new string('a', number * 40)))).ToList();
        var whole = disk.Bytes.AsSpan(0, EventRing.SegmentBytes).ToArray();
        Forall.Of(
            from at in Gen.Choose(0, blocks[^1].EndBytes)
            from garbage in Forall.Bytes
            select (at, garbage),
            drawn =>
            {
                whole.CopyTo(disk.Bytes, 0);
                drawn.garbage.CopyTo(disk.Bytes, drawn.at);
                var hit = blocks.Count(block => !disk.Bytes.AsSpan(block.OffsetBytes, block.SizeBytes).SequenceEqual(whole.AsSpan(block.OffsetBytes, block.SizeBytes)));
                Assert.Equal(blocks.Count - hit, disk.Read().Blocks.Length);
            },
            cases: 200);
    }

    [Fact]
    public void Every_block_that_is_none_of_this_place_and_pool_is_refused_with_its_reason()
    {
        var disk = new EventDisk(512);
        var block = disk.Write(disk.Begin(1), EventDisk.Entry(1));
        RecordError Parse(Action<byte[]>? change = null, int offset = 0, Guid? pool = null)
        {
            var bytes = disk.Bytes.AsSpan(block.OffsetBytes, 512).ToArray();
            change?.Invoke(bytes);
            return EventBlock.TryParse(bytes, pool ?? EventDisk.Pool, block.OffsetBytes + offset, 512, out _);
        }

        void Resealed(byte[] bytes, int at, byte value)
        {
            bytes[at] = value;
            SectorSeal.Close(bytes);
        }

        Assert.Equal(RecordError.None, Parse());
        Assert.Equal(RecordError.Empty, Parse(bytes => bytes.AsSpan().Clear()));
        Assert.Equal(RecordError.WrongMagic, Parse(bytes => bytes[0] = 1));
        Assert.Equal(RecordError.WrongChecksum, Parse(bytes => bytes[300] = 1));
        Assert.Equal(RecordError.OtherPlace, Parse(offset: 512));
        Assert.Equal(RecordError.OtherPool, Parse(pool: Guid.Empty));
        Assert.Equal(RecordError.UnknownVersion, Parse(bytes => Resealed(bytes, 8, 2)));
        Assert.Equal(RecordError.BadField, Parse(bytes => Resealed(bytes, 40, 0)));
        Assert.Equal(RecordError.BadField, Parse(bytes => Resealed(bytes, 64, 2)));
        Assert.Equal(RecordError.BadField, Parse(bytes => Resealed(bytes, 511, 1)));
        Forall.Of(Forall.BytesOf(512 - 64), body => Parse(bytes =>
        {
            body.CopyTo(bytes, 64);
            SectorSeal.Close(bytes);
        }));
    }
}
