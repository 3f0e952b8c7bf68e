using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.References;
using OvirtSpm.Guests.Tests.Model;
using static OvirtSpm.Guests.Tests.TestVolumes;

namespace OvirtSpm.Guests.Tests;

/// <summary>A definition has a read-only disk, and a snapshot or a merge then changes what its volume holds.</summary>
public sealed class ReadOnlySourceTests
{
    const string LongName = "a-disk-whose-name-is-so-long-that-a-path-has-no-room-for-any-more";

    [Theory]
    [InlineData("db@monday")]
    [InlineData("db@v1.2")]
    [InlineData("db@1700000000")]
    [InlineData("golden")]
    [InlineData($"{LongName}@monday")]
    public void A_snapshot_keeps_its_readers_through_a_rename_but_not_through_a_merge(string alias)
    {
        var (before, renamed) = (Chain(alias, "db"), Chain("db@keep", "db"));
        var readers = ElementsOf(before);
        var portable = Portable(alias + SourceLabel.SuffixOf(before[0].Uuid, before[0]));

        Assert.All(readers, disk => Assert.Equal(renamed[0], TopOf(disk, renamed)));
        Assert.False(DiskResolver.NamesOtherSnapshot(portable, before[0].Uuid, renamed[0]));

        // The upper volume is a snapshot with the same name and time, or the disk.
        foreach (var merged in before.Select(upper => before[0] with { Slot = before[0].Slot!.MergedWith(upper.Slot!) }))
        {
            Assert.All(readers, disk => Assert.Null(TopOf(disk, [merged])));
            Assert.True(DiskResolver.NamesOtherSnapshot(portable, merged.Uuid, merged));
        }
    }

    [Theory]
    [InlineData("db@monday")]
    [InlineData("db@1700000000")]
    public void A_definition_without_a_time_is_refused_only_if_its_snapshot_has_become_the_disk(string alias)
    {
        var (renamed, merged) = (Chain("golden", "db")[0], Chain("db")[0]);

        Assert.False(DiskResolver.NamesOtherSnapshot(Portable(alias), renamed.Uuid, renamed));
        Assert.True(DiskResolver.NamesOtherSnapshot(Portable(alias), merged.Uuid, merged));
    }

    [Fact]
    public void The_reader_of_a_disk_does_not_stay_on_its_snapshot()
    {
        var after = Chain("db@monday", "db");

        Assert.All(ElementsOf(Chain("db")), disk => Assert.Equal(after[1], TopOf(disk, after)));
    }

    [Fact]
    public void A_deleted_source_leads_to_its_snapshot_only_through_its_backing_chain()
    {
        var left = Chain("db@monday", "db");
        var deleted = ElementsOf(Chain("trial"))[0].Reference with { Layers = [new(Guid.AllBitsSet, true), new(left[0].Uuid, false)] };

        Assert.Equal(left[0], Resolve(deleted, left));
        Assert.Null(Resolve(deleted.WithoutBacking(), left));
    }

    [Fact]
    public void A_node_names_the_top_that_an_element_reaches_through_the_UUID_of_a_snapshot()
    {
        using var site = new GuestSite();
        var (lower, top) = ($"{Guid.NewGuid()}", $"{Guid.NewGuid()}");
        site.World.Await(site.World.Spm.CallAsync(async node =>
        {
            await node.AskAsync(new CreateVolumeRequest(lower, null, 1 << 20, "cow", "db"));
            return await node.AskAsync(new CreateVolumeRequest(top, null, 0, "cow", null, Parent: lower));
        }));
        var xml = GuestSite.Xml("", lower).Replace("<source ", $"<readonly/><source disk='{lower}' ", StringComparison.Ordinal);

        Assert.Equal(top, Assert.Single(site.Step(site.World.Spm, new Sources("vm", xml)).Disks!).Volume);
    }

    static ImageReference Portable(string alias) =>
        ImageReference.Of(new DomainDisk(XElement.Parse($"<disk><source image='{Uuid(1)}' alias='{alias}'/><readonly/></disk>")))!;

    /// <summary>The volumes of one image, from the base up.</summary>
    static VolumeInfo[] Chain(params string[] aliases) => [.. aliases.Select((alias, at) =>
    {
        var volume = Volume(at + 1, at, alias);
        return at < aliases.Length - 1 ? volume with { Slot = volume.Slot!.AsSnapshot(1) } : volume;
    })];

    /// <summary>The base volume as a permanent path, and as an NBD export.</summary>
    static IReadOnlyList<PoolDisk> ElementsOf(VolumeInfo[] chain)
    {
        var (volume, map) = (chain[0], DiskMap.Of(chain));
        var found = PoolDisks.Of(DomainXml.Parse($"""
            <domain><name>vm</name><uuid>{GuestSite.Uuid}</uuid><devices>
            <disk type='block'><source dev='/absent/disks/{DiskPaths.LinkName(map.AddressOf(volume), volume)}'/><readonly/></disk>
            <disk type='network'>
              <source name='{ExportNameOf(volume, map)}'><host socket='/absent/{volume.Uuid}.sock'/></source><readonly/>
            </disk></devices></domain>
            """));
        Assert.Equal(2, found.Count);
        return found;
    }
}
