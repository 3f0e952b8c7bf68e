using LvmMetadata.Tests.Support;
using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.LvmMetadata.Store;

namespace LvmMetadata.Tests;

public sealed class ExtentOwnersTests
{
    [Theory]
    [InlineData("f01-single-pv")]
    [InlineData("f02-three-pvs")]
    [InlineData("f04-multiseg")]
    [InlineData("f10-1000-lvs")]
    public async Task Each_volumes_bytes_are_its_own_and_nobody_elses(string fixture)
    {
        var group = (await MetadataReader.ReadAsync(new FixtureFolder(fixture).Pvs())).Group!;
        var owners = new ExtentOwners(group);
        foreach (var volume in group.LogicalVolumes.Where(volume => volume.IsLinear))
        {
            foreach (var range in VolumeMapping.Map(group, volume))
            {
                var pv = group.PhysicalVolumes[range.PvIndex].Uuid;
                Assert.Null(owners.Objection(volume.Name, pv, range.PvOffsetBytes, range.LengthBytes));
                Assert.Contains(volume.Name, owners.Objection("another", pv, range.PvOffsetBytes, range.LengthBytes), StringComparison.Ordinal);
                Assert.NotNull(owners.Objection("another", pv, range.PvOffsetBytes + range.LengthBytes - 512, 512));
            }
        }
    }

    [Fact]
    public async Task What_is_not_for_volumes_is_nobodys_to_give()
    {
        var group = (await MetadataReader.ReadAsync(new FixtureFolder("f01-single-pv").Pvs())).Group!;
        var (owners, pv) = (new ExtentOwners(group), group.PhysicalVolumes[0]);
        var end = pv.ExtentStartBytes + (pv.ExtentCount * group.ExtentSizeBytes);
        Assert.Contains("outside the data area", owners.Objection("v", pv.Uuid, 0, 512), StringComparison.Ordinal);
        Assert.Contains("outside the data area", owners.Objection("v", pv.Uuid, end - 512, 1024), StringComparison.Ordinal);
        Assert.Contains("outside the data area", owners.Objection("v", pv.Uuid, long.MaxValue, 512), StringComparison.Ordinal);
        Assert.Contains("not in the volume group", owners.Objection("v", default, end - 512, 512), StringComparison.Ordinal);
    }
}
