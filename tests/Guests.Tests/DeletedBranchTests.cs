using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.References;
using OvirtSpm.Guests.Saves;
using OvirtSpm.Guests.Tests.Model;
using static OvirtSpm.Guests.Tests.TestVolumes;

namespace OvirtSpm.Guests.Tests;

/// <summary>A guest's branch had the volume 3, on the snapshot 1 of the disk 'db'.</summary>
public sealed class DeletedBranchTests
{
    [Theory]
    [InlineData("")]
    [InlineData("<readonly/>")]
    public void R52_the_permanent_path_of_a_branch_leads_to_nothing_else_that_has_its_first_volume(string mode)
    {
        VolumeInfo[] original = [Volume(1, 0, "db@monday"), Volume(2, 1, "db")];
        var disk = Element(DiskPaths.LinkName(Uuid(3), Volume(3, 1, "trial", 3)), mode);
        VolumeInfo? TopAmong(params VolumeInfo[] others) => TopOf(disk, [.. original, .. others]);

        Assert.Equal(Uuid(5), TopAmong(Volume(3, 1, "renamed@later"), Volume(5, 3, "renamed", 3))?.Uuid);
        Assert.Null(TopAmong(Volume(3, 1, "trial", 4)));
        Assert.Null(TopAmong(Volume(3, 1, "trial@later"), Volume(4, 3, "trial", 4)));
        Assert.Null(TopAmong(Volume(3, 1, "trial@later"), Volume(4, 3, "other", 4)));
        Assert.Null(TopAmong(Volume(3, 1, "trial@replaced-1")));
    }

    [Fact]
    public void The_path_that_an_earlier_release_wrote_leads_to_its_renamed_branch()
    {
        VolumeInfo[] all = [Volume(1, 0, "db@monday"), Volume(2, 1, "db"), Volume(3, 1, "renamed", 4)];

        Assert.Equal(all[2], TopOf(Element($"trial.{Uuid(3)}", ""), all));
    }

    [Fact]
    public void R52_a_shared_snapshot_does_not_lead_from_a_reverted_branch_to_the_original() =>
        Assert.Null(TopOf(OverNbd(""), [Volume(1, 0, "db@monday"), Volume(2, 1, "db"), Volume(4, 1, "trial", 3)]));

    [Theory]
    [InlineData(3, 3, true)]
    [InlineData(4, 3, true)] // A revert or a compaction has replaced the volume.
    [InlineData(3, null, true)] // An SPM of version 1.1.0 has left the branch the image's UUID.
    [InlineData(3, 4, false)]
    [InlineData(2, null, false)]
    public void R52_an_NBD_element_leads_only_to_its_recorded_disk(int top, int? id, bool isFound)
    {
        VolumeInfo[] all = [Volume(1, 0, "db@monday"), Volume(top, 1, "db", id)];

        Assert.Equal(isFound ? all[1] : null, TopOf(OverNbd(Entry(Uuid(3))), all));
    }

    [Fact]
    public void An_NBD_element_keeps_its_overlay_when_an_earlier_release_adds_a_second_one()
    {
        VolumeInfo[] all = [Volume(1, 0, "db"), Volume(2, 1, "second"), Volume(3, 1, "first")];

        Assert.Equal(all[2], TopOf(OverNbd(Entry(Image)), all));
        // The parent of an overlay that was pulled and then moved away has a label.
        Assert.Null(TopOf(OverNbd(Entry(Image)), [Volume(3, 0, "db", 3)]));
    }

    [Theory]
    [InlineData(50L, false)]
    [InlineData(10L, true)]
    [InlineData(null, true)]
    public void G7_an_earlier_save_does_not_lead_to_a_disk_that_had_another_top_at_that_time(long? savedAt, bool isPresumed)
    {
        VolumeInfo[] all = [Volume(1, 0, "db@monday"), Volume(2, 1, "db")];

        var found = DiskResolver.ResolveSaved(OverNbd("").Reference, recordedDisk: null, savedAt, DiskMap.Of(all));

        Assert.Equal((isPresumed ? all[1] : null, isPresumed), (found.Volume, found.IsPresumed));
    }

    [Fact]
    public void G7_an_earlier_save_keeps_the_id_of_a_branch_that_has_changed_before_the_upgrade()
    {
        VolumeInfo[] all = [Volume(1, 0, "db@monday"), Volume(2, 1, "db"), Volume(3, 1, "trial")];
        var save = new EarlierSave([KeyValuePair.Create(Uuid(3), "other content")], 50);
        VolumeInfo[] left = [Volume(1, 0, "db")];

        var recorded = save.TopsIn(save.DisksIn(all), all).Single(top => top.Key == Uuid(3)).Value;

        Assert.Null(DiskResolver.ResolveSaved(OverNbd("").Reference, recorded, savedAt: null, DiskMap.Of(left)).Volume);
    }

    [Theory]
    [InlineData("")]
    [InlineData("<revision xmlns='urn:ovirt-spm:guest'>1-registered-while-running</revision>")]
    public void An_NBD_reader_stays_with_the_parent_of_a_pulled_overlay(string mark)
    {
        var (parent, overlay) = (Volume(3, 0, "db"), Volume(2, 0, "today", 9));
        VolumeInfo Separated(VolumeInfo top) => top with { Slot = top.Slot!.WithDiskId(SeparatedId.For(parent, Guid.Empty)) };
        var reader = Parse($"""
            <disk type='network'><source name='{ExportNameOf(parent, DiskMap.Of([parent]))}'>
            <host socket='/absent/{Uuid(3)}.sock'/></source>
            <readonly/><target dev='vda'/></disk>
            """, Entry(Image) + mark);
        VolumeInfo[] pulled = [Separated(parent), overlay], later = [Separated(Volume(4, 3, "db")), Volume(3, 0, "db@later"), overlay];

        Assert.All([pulled, later], all =>
        {
            Assert.Equal(all[0], TopOf(reader, all));
            Assert.Equal(all[0], DiskResolver.ResolveSaved(reader.Reference, Image, savedAt: null, DiskMap.Of(all)).Volume);
        });
        Assert.True(MovedDisk.IsFollowedBy(reader.Xml, pulled[0], DiskMap.Of([pulled[0]])));
    }

    [Fact]
    public void A_record_that_depends_on_a_name_is_rewritten_with_an_id_that_survives_labels_and_renames()
    {
        var record = new DomainDisk(XElement.Parse($"<disk><source image='{Image}' alias='today'/></disk>"));
        VolumeInfo[] pulled = [Volume(1, 0, "db"), Volume(2, 0, "today")], swapped = [Volume(1, 0, "today", 1), Volume(2, 0, "kept", 2)];

        var completed = new DomainDisk(RegisteredSource.Element(record, Find(record, pulled)!, DiskMap.Of(pulled)));

        Assert.Equal(swapped[1], Find(completed, swapped));
        Assert.Null(Find(record, swapped));
    }

    static VolumeInfo? Find(DomainDisk registered, VolumeInfo[] all) => Resolve(ImageReference.Of(registered)!, all);

    static string Entry(Guid id) => $"<source xmlns='urn:ovirt-spm:run:drive:vda' path='/absent/{Uuid(3)}.sock' disk='{id}'/>";

    static PoolDisk OverNbd(string metadata) => Parse($"""
        <disk type='network'><source><host socket='/absent/{Uuid(3)}.sock'/></source>
        <backingStore type='network'><source><host socket='/absent/{Uuid(1)}.sock'/></source></backingStore><target dev='vda'/></disk>
        """, metadata);

    static PoolDisk Element(string link, string mode) =>
        Parse($"<disk type='block'><source dev='/absent/disks/{link}'/>{mode}</disk>", "");

    static PoolDisk Parse(string disk, string metadata) => Assert.Single(PoolDisks.Of(DomainXml.Parse(
        $"<domain><name>vm</name><uuid>{GuestSite.Uuid}</uuid><metadata>{metadata}</metadata><devices>{disk}</devices></domain>")));
}
