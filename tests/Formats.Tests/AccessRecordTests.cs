using FsCheck.Fluent;
using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Formats.Tests;

/// <summary>Grants and the authority as they lie on the LUN.</summary>
public class AccessRecordTests
{
    private static readonly Guid Pool = Guid.Parse("99999999-2222-4333-8444-555555555555");
    private static readonly string Secret = string.Concat(Enumerable.Repeat("0F", 32));
    private static readonly DateTimeOffset Made = new(2026, 1, 31, 8, 0, 0, TimeSpan.Zero);
    private static readonly GrantRecord Example = new(Pool, 7, 12, GrantRole.Viewer, "Ann Müller", Secret, Made, Made.AddDays(90), "root");

    private static byte[] Sector(GrantRecord record, int size = 512) => TestSector.Of(record.Format, size);

    private static byte[] Resealed(Action<byte[]> change) => TestSector.Resealed(Sector(Example), change);

    [Fact]
    public void Any_grant_that_fits_reads_back() =>
        Forall.Of(
            from numbers in Forall.BytesOf(24)
            from secret in Forall.BytesOf(32)
            from name in Forall.Word(64)
            from role in Gen.Elements<GrantRole?>([null, .. Enum.GetValues<GrantRole>().Select(one => (GrantRole?)one)])
            from size in Gen.Elements(512, 4096)
            select (size, Record: new GrantRecord(
                Pool, (numbers[0] % 250) + 1, BitConverter.ToUInt64(numbers, 8), role, name.Trim('.').Length == 0 ? "x" : name, Convert.ToHexString(secret), Made.AddSeconds(numbers[1]),
                numbers[2] % 2 == 0 ? null : Made.AddDays(numbers[3]), name)),
            input =>
            {
                Assert.Null(input.Record.Problem());
                Assert.Equal(RecordError.None, GrantRecord.TryParse(Sector(input.Record, input.size), Pool, input.Record.Number, out var parsed));
                Assert.Equal(input.Record, parsed);
            });

    [Fact]
    public void Every_sector_that_is_not_this_grants_is_refused_with_its_reason()
    {
        RecordError Parse(byte[] sector) => GrantRecord.TryParse(sector, Pool, 7, out _);

        Assert.Equal(RecordError.Empty, Parse(new byte[512]));
        Assert.Equal(RecordError.OtherPool, Parse(Sector(Example with { Pool = Guid.Empty })));
        Assert.Equal(RecordError.OtherPlace, Parse(Sector(Example with { Number = 8 })));
        Assert.Equal(RecordError.WrongChecksum, Parse([.. Sector(Example)[..100], .. Sector(Example with { Name = "other" })[100..]]));
        // A role of a later version: none here, and its place stays taken.
        Assert.Equal(RecordError.BadField, Parse(Resealed(bytes => bytes[50] = 99)));
        Assert.Equal(RecordError.BadField, Parse(Resealed(bytes => bytes[63] = 0x80)));
        Assert.Contains("control characters", (Example with { Name = "a\tb" }).Problem());
        Assert.Contains("no name", (Example with { Name = "" }).Problem());
        Assert.Contains("1 and 250", (Example with { Number = 251 }).Problem());
    }

    [Fact]
    public void No_bytes_whatever_break_the_parsers()
    {
        Forall.Of(Forall.BytesOf(512 - 48), body => GrantRecord.TryParse(Resealed(bytes => body.CopyTo(bytes, 48)), Pool, 7, out _));
        Forall.Of(Forall.BytesOf(512 - 48), body =>
        {
            var sector = new byte[512];
            new AuthorityRecord(Pool, 1, [1]).Format(sector);
            body.CopyTo(sector, 48);
            SectorSeal.Close(sector);
            AuthorityRecord.TryParse(sector, Pool, out _);
        });
    }

    [Fact]
    public void The_authority_reads_back()
    {
        var (sector, certificate) = (new byte[512], Enumerable.Range(0, AuthorityRecord.MostBytes).Select(at => (byte)at).ToArray());
        new AuthorityRecord(Pool, 3, certificate).Format(sector);
        Assert.Equal(RecordError.None, AuthorityRecord.TryParse(sector, Pool, out var read));
        Assert.Equal(3ul, read!.Sequence);
        Assert.Equal(certificate, read.Certificate);
        Assert.Equal(RecordError.OtherPool, AuthorityRecord.TryParse(sector, Guid.Empty, out _));
        Assert.Throws<InvalidOperationException>(() => new AuthorityRecord(Pool, 3, [.. certificate, 1]).Format(sector));
    }
}
