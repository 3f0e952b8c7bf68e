using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Runs;
using OvirtSpm.Guests.Store;

namespace OvirtSpm.Guests.Tests;

/// <summary>A guest or one of its disks exists twice, as when a lost domain has returned after a restore.</summary>
public sealed class GuestDoublesTests : IDisposable
{
    static readonly DomainXml Guest = DomainXml.Parse($"""
        <domain><name>vm</name><uuid>{Guid.AllBitsSet}</uuid><devices>
          <disk><source image='{Guid.AllBitsSet}' alias='data'/><target dev='vda'/></disk>
          <disk><source image='{Guid.AllBitsSet}' alias='template'/><target dev='vdb'/><readonly/></disk>
        </devices></domain>
        """);

    readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("spm-doubles-");

    DoubleMarks Marks => new(folder.FullName);

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public void A_silent_domain_prevents_a_start_only_until_a_former_double_is_seen_alone()
    {
        void Refuse(bool hasSilence) => GuestDoubles.Refuse(Guest, [Found("vda")], [], hasSilence, Marks);
        Marks.Add(Guid.AllBitsSet);
        Assert.Contains("does not respond", Assert.Throws<Refusal>(() => Refuse(hasSilence: true)).Message);

        Refuse(hasSilence: false);

        Assert.Null(Record.Exception(() => Refuse(hasSilence: true)));
    }

    [Theory]
    [InlineData("vda", null, "'spm disk delete data --domain DOMAIN' or 'spm disk delete old --domain DOMAIN'")]
    [InlineData("vdb", null, null)]
    [InlineData("vdb", DefinitionReply.Stopped, "'spm guest unregister vm --domain DOMAIN'")]
    [InlineData("vdb", DefinitionReply.Moving, null)]
    public void A_guest_does_not_start_while_another_domain_has_its_writable_disk_or_record(string target, string? state, string? advice)
    {
        List<DiskSourceReply> disks = [Found("vda"), Found("vdb"), Found(target, "old")];
        var record = state is null ? null : new DefinitionReply("vm", Guid.AllBitsSet, "", state, null, null, []);

        var refusal = Record.Exception(() => GuestDoubles.Refuse(Guest, disks, [record], hasSilence: false, Marks));

        Assert.Equal(advice is null, refusal is null);
        Assert.Contains(advice ?? "", refusal?.Message ?? "");
    }

    [Fact]
    public void An_archive_that_lists_a_disk_twice_is_damaged()
    {
        var disk = new ArchivedDisk("vda", "image", "id", "mon", "file");
        var data = new GuestArchive(Guest, FirmwareState.Empty) { Disks = [disk, disk with { Image = "other" }] }.Format();

        Assert.Contains("lists a disk twice", Assert.Throws<Refusal>(() => GuestArchive.Read(data)).Message);
    }

    static DiskSourceReply Found(string target, string alias = "data") =>
        new(target, $"<disk><source image='{GuestWorld.Disk}' alias='{alias}'/></disk>", "", null);
}
