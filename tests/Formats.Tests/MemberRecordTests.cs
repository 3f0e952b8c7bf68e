using FsCheck.Fluent;
using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Formats.Tests;

public class MemberRecordTests
{
    private static readonly Guid Pool = Guid.Parse("99999999-2222-4333-8444-555555555555");
    private static readonly string Key = string.Concat(Enumerable.Repeat("0F", 32));
    private static readonly MemberRecord Example = new(
        Pool, Host: 7, Generation: 3, Sequence: 12, Guid.Parse("aaaaaaaa-0000-4000-8000-000000000001"), Key, "10.0.0.7", 8400, Reached: 2);

    private static byte[] Sector(MemberRecord record, int size = 512) => TestSector.Of(record.Format, size);

    private static byte[] Resealed(Action<byte[]> change) => TestSector.Resealed(Sector(Example), change);

    [Fact]
    public void Any_record_that_fits_reads_back() =>
        Forall.Of(
            from numbers in Forall.BytesOf(24)
            from key in Forall.BytesOf(32)
            from next in Forall.BytesOf(32)
            from address in Forall.Word(64)
            from size in Gen.Elements(512, 4096)
            select (size, Record: new MemberRecord(
                Pool, (numbers[0] % 250) + 1, BitConverter.ToUInt64(numbers, 8), BitConverter.ToUInt64(numbers, 16), Guid.Empty, Convert.ToHexString(key),
                address, address.Length == 0 ? 0 : BitConverter.ToUInt16(numbers, 1) | 1, numbers[3], numbers[4] % 2 == 1, next.All(b => b == 0) ? "" : Convert.ToHexString(next), numbers[5] % 2 == 1)),
            input =>
            {
                Assert.Null(input.Record.Problem());
                Assert.Equal(RecordError.None, MemberRecord.TryParse(Sector(input.Record, input.size), Pool, input.Record.Host, out var parsed));
                Assert.Equal(input.Record, parsed);
            });

    [Fact]
    public void A_record_that_does_not_fit_is_explained_and_not_written()
    {
        Assert.Contains("65 bytes", (Example with { Address = new string('a', 65) }).Problem());
        Assert.NotNull((Example with { Address = "a b" }).Problem());
        Assert.NotNull((Example with { Address = "" }).Problem());
        Assert.NotNull((Example with { Port = 0 }).Problem());
        Assert.NotNull((Example with { Port = 65536 }).Problem());
        Assert.NotNull((Example with { Key = "0F" }).Problem());
        Assert.NotNull((Example with { NextKey = "0F" }).Problem());
        Assert.NotNull((Example with { Host = 251 }).Problem());
        Assert.Null((Example with { Address = "", Port = 0 }).Problem());
        Assert.Throws<InvalidOperationException>(() => (Example with { Host = 251 }).Format(new byte[512]));
    }

    [Fact]
    public void Every_sector_that_is_not_this_hosts_is_refused_with_its_reason()
    {
        RecordError Parse(byte[] sector) => MemberRecord.TryParse(sector, Pool, 7, out _);

        Assert.Equal(RecordError.Empty, Parse(new byte[512]));
        Assert.Equal(RecordError.WrongMagic, Parse([.. "garbage"u8, .. new byte[505]]));
        Assert.Equal(RecordError.OtherPool, Parse(Sector(Example with { Pool = Guid.Empty })));
        Assert.Equal(RecordError.OtherPlace, Parse(Sector(Example with { Host = 8 })));
        Assert.Equal(RecordError.WrongChecksum, Parse([.. Sector(Example)[..100], .. Sector(Example with { NextKey = Key })[100..]]));
        Assert.Equal(RecordError.UnknownVersion, Parse(Resealed(bytes => bytes[8] = 2)));
        Assert.Equal(RecordError.BadField, Parse(Resealed(bytes => bytes[66] = 3)));
        Assert.Equal(RecordError.BadField, Parse(Resealed(bytes => bytes[138] = 65)));
        Assert.Equal(RecordError.BadField, Parse(Resealed(bytes => bytes[138] = 3)));
        Assert.Equal(RecordError.BadField, Parse(Resealed(bytes => bytes[144] = 0xff)));
    }

    /// A later program may say more; its hosts are members all the same.
    [Fact]
    public void What_later_programs_add_is_not_looked_at()
    {
        Assert.Equal(RecordError.None, MemberRecord.TryParse(Resealed(bytes => bytes[71] = bytes[208] = bytes[511] = 1), Pool, 7, out var parsed));
        Assert.Equal(Example, parsed);
        Assert.Equal(RecordError.None, MemberRecord.TryParse(Resealed(bytes => bytes[139] = 2), Pool, 7, out parsed));
        Assert.Equal(("", 0, Key), (parsed!.Address, parsed.Port, parsed.Key));
    }

    [Fact]
    public void No_bytes_whatever_break_the_parser()
    {
        Forall.Of(Forall.Bytes, bytes => Assert.NotEqual(RecordError.None, MemberRecord.TryParse(bytes, Pool, 7, out _)));
        Forall.Of(Forall.BytesOf(512 - 64), body => MemberRecord.TryParse(Resealed(bytes => body.CopyTo(bytes, 64)), Pool, 7, out _));
    }
}
