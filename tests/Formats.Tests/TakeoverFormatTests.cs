using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Journal;
using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Formats.Tests;

public sealed class TakeoverFormatTests
{
    private static readonly Guid Pool = Guid.Parse("00112233-4455-6677-8899-aabbccddeeff");

    [Fact]
    public void The_term_sector_has_its_fields_where_they_are_documented()
    {
        var (record, sector) = (new TermRecord(Pool, 7, IsOpen: true, TimeoutSeconds: 6, RaisedUntil: 0x0102), new byte[512]);
        record.Format(sector);
        Assert.Equal("SPMTERM\n"u8.ToArray(), sector[..8]);
        Assert.Equal("0700000000000000" + "0201000000000000" + $"{Pool:N}" + "0106", Convert.ToHexStringLower(sector, 16, 34));
        Assert.Equal((RecordError.None, record), (TermRecord.TryParse(sector, Pool, out var read), read));
        sector[16] ^= 1;
        Assert.Equal((RecordError.WrongChecksum, null), (TermRecord.TryParse(sector, Pool, out read), read));
    }

    [Fact]
    public void The_slot_changes_have_their_fields_where_they_are_documented()
    {
        var (record, sector) = (new SlotChanges(Pool, 7, Count: 0, Recent: []).With(3).With(0x0102), new byte[512]);
        record.Format(sector);
        Assert.Equal("SPMSCHG\n"u8.ToArray(), sector[..8]);
        Assert.Equal("0700000000000000" + "0200000000000000" + $"{Pool:N}" + "020103000000", Convert.ToHexStringLower(sector, 16, 38));
        Assert.Equal((RecordError.None, record), (SlotChanges.TryParse(sector, Pool, out var read), read));
        Assert.Equal((RecordError.OtherPool, null), (SlotChanges.TryParse(sector, Guid.Empty, out read), read));
        (record with { Count = 3 }).Format(sector);
        Assert.Equal((RecordError.BadField, null), (SlotChanges.TryParse(sector, Pool, out read), read));
    }

    [Fact]
    public void Tags_read_as_they_were_written()
    {
        string[] tags = ["SPM_OPEN=7_2_3", "SPM_SPARED=14_4096_900_8192_900", $"SPM_FENCED=2_{Pool:N}"];
        Assert.Equal(tags, TermTags.Parse(tags, epoch: 8).ToTags().Append(FencedBoot.In(tags).Single().Tag));
        Assert.All(tags, tag => Assert.True(PoolTags.IsOurs(tag)));
    }

    [Theory]
    [InlineData("SPM_OPEN=7_2_3", 8ul)] // left in place by an earlier release
    [InlineData("SPM_OPEN=7_0_3", 7ul)]
    [InlineData("SPM_OPEN=7_x_3", 7ul)]
    public void An_outdated_or_malformed_tag_names_no_term(string tag, ulong epoch) => Assert.Null(TermTags.Parse([tag], epoch).Open);

    [Fact]
    public void R35_the_journal_goes_round_the_ring_without_touching_a_deposed_SPMs_segments()
    {
        var geometry = new JournalGeometry(new Region(0, 8L * JournalGeometry.SegmentBytes), 4096);
        var before = new JournalReading([new(0, null, RecordError.Empty)], null, false, []) { SparedSequence = 4 };
        var writer = new JournalWriter(geometry, Pool, 2, before);
        SortedSet<long> segments = [];
        for (var block = 0; block < 8 * JournalGeometry.SegmentBytes / 4096; block++)
        {
            segments.Add(writer.Next(null, [])!.Value.OffsetBytes / JournalGeometry.SegmentBytes);
            writer.TookEffect();
        }
        Assert.Equal([0, 1, 2, 5, 6, 7], segments);
    }
}
