using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Libvirt;
using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests;

/// <summary>A definition has a read-only disk, and a snapshot or a merge then changes what its volume holds.</summary>
public sealed class ReadOnlySourceTests : IDisposable
{
    const string LongName = "a-disk-whose-name-is-so-long-that-a-path-has-no-room-for-any-more";

    static readonly Guid Image = new(9, 0, 0, new byte[8]);

    readonly GuestSite site = new();
    readonly DomainDisks poolDisks = new(new DiskLinks("/absent/disks", "/absent/store"), Guid.AllBitsSet, "/absent");

    public void Dispose() => site.Dispose();

    [Theory]
    [InlineData("db@monday", "db@monday", true)]
    [InlineData("db@monday", "renamed@monday", true)]
    [InlineData("db@v1.2", $"{LongName}@v1.2", true)]
    [InlineData("db@monday", "db@tuesday", false)]
    [InlineData("db@monday", "db", false)]
    [InlineData("golden", "golden", true)]
    [InlineData("golden", "db", false)]
    [InlineData("db@v1.2", "db@v1_2", false)]
    [InlineData($"{LongName}@monday", $"{LongName}@tuesday", false)]
    public void A_snapshot_is_found_only_while_its_volume_has_its_name(string defined, string now, bool isFound)
    {
        var (before, after) = (Chain(defined, "db"), now == "db" ? Chain(now) : Chain(now, "db"));
        var alias = SourceLabel.AliasOf(before[0]);
        var portable = new DomainDisk(XElement.Parse($"<disk><source image='{before[0].Uuid}' alias='{alias}'/><readonly/></disk>"));

        Assert.All(ElementsOf(before), disk => Assert.Equal(isFound ? after[0] : null, DomainDisks.TopOf(disk, after)));
        Assert.Equal(!isFound, SourceLabel.NamesOtherSnapshot(portable, before[0].Uuid, after[0]));
    }

    [Fact]
    public void A_renamed_snapshot_keeps_its_readers_until_it_is_merged()
    {
        var (readers, chain) = (ElementsOf(Chain("db@monday", "db")), Chain("db@keep", "db"));

        chain[0] = chain[0] with { Slot = chain[0].Slot!.WithFormerNames(["monday", "old"]) };
        Assert.All(readers, disk => Assert.Equal(chain[0], DomainDisks.TopOf(disk, chain)));

        var merged = chain[0] with { Slot = chain[0].Slot!.MergedWith(chain[1].Slot!.WithFormerNames(["monday"])) };
        Assert.All(readers, disk => Assert.Null(DomainDisks.TopOf(disk, [merged])));
    }

    [Fact]
    public void The_reader_of_a_disk_does_not_stay_on_its_snapshot()
    {
        var after = Chain("db@monday", "db");

        Assert.All(ElementsOf(Chain("db")), disk => Assert.Equal(after[1], DomainDisks.TopOf(disk, after)));
    }

    /// <summary>The volumes of one image, from the base up.</summary>
    VolumeInfo[] Chain(params string[] aliases)
    {
        var host = site.World.Source;
        var pattern = site.World.Await(host.CallAsync(_ => host.Attachments!.Host.Volumes.ReadAsync()))[0].Slot!;
        return [.. aliases.Select((alias, at) =>
        {
            var (parent, uuid) = (new Guid(at, 0, 0, new byte[8]), new Guid(at + 1, 0, 0, new byte[8]));
            var slot = pattern with { Image = Image, Parent = parent, Description = DiskAlias.Describe(alias) };
            slot = at < aliases.Length - 1 ? slot.AsSnapshot(1) : slot;
            return new VolumeInfo($"{uuid}", uuid, 0, VolumeTags.Finished(Image, parent, at + 1), slot, []);
        })];
    }

    /// <summary>The base volume as a permanent path, and as an NBD export.</summary>
    IReadOnlyList<PoolDisk> ElementsOf(VolumeInfo[] chain)
    {
        var (volume, map) = (chain[0], DiskMap.Of(chain));
        var found = poolDisks.Of(DomainXml.Parse($"""
            <domain><name>vm</name><uuid>{GuestSite.Uuid}</uuid><devices>
            <disk type='block'><source dev='/absent/disks/{DiskLinks.NameOf(map.AddressOf(volume), volume)}'/><readonly/></disk>
            <disk type='network'>
              <source name='{SourceLabel.ExportNameOf(volume, map)}'><host socket='/absent/{volume.Uuid}.sock'/></source><readonly/>
            </disk></devices></domain>
            """));
        Assert.Equal(2, found.Count);
        return found;
    }
}
