using OvirtSpm.LvmMetadata.Edit;
using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.Store;

namespace OvirtSpm.Fuzz.Targets;

/// <summary>An accepted volume group can be edited and read back, and its volumes never overlap.</summary>
sealed class LvmTarget : FuzzTarget
{
    public override IEnumerable<byte[]> Seeds() =>
        Fixtures("tests/LvmMetadata.Tests/Fixtures", "pv0.*.slot0.txt").Where(text => text.Length < 8192);

    public override Task<bool> AcceptsAsync(byte[] input)
    {
        var isAccepted = BackupText.TryRead(input, out var group) is null;
        if (isAccepted && group is { WriteRefusal: null })
        {
            var draft = new VolumeGroupDraft(group);
            draft.ChangeVgTags([], ["edited"]);
            foreach (var volume in group.LogicalVolumes)
            {
                draft.Extend(volume.Name, volume.ExtentCount + 1);
                draft.ChangeTags(volume.Name, [], ["edited"]);
            }
            var edited = draft.Build(seqno: uint.MaxValue, epoch: 7, DateTimeOffset.UnixEpoch, "edit", "host");
            var text = new byte[edited.TextLength];
            Assert.Null(VolumeGroup.TryParse(text.AsMemory(0, edited.WriteText(text)), out var reread));
            var ranges = RangesOf(reread!);
            Assert.Equal(RangesOf(edited), ranges);
            Assert.DoesNotContain(ranges, range => range.PvOffsetBytes < 0 || range.PvOffsetBytes + range.LengthBytes < 0);
            Assert.DoesNotContain(ranges.Zip(ranges.Skip(1)), pair =>
                pair.First.PvIndex == pair.Second.PvIndex && pair.First.PvOffsetBytes + pair.First.LengthBytes > pair.Second.PvOffsetBytes);
        }
        return Task.FromResult(isAccepted);
    }

    static List<PvRange> RangesOf(VolumeGroup group) =>
    [
        .. group.LogicalVolumes.Where(volume => volume.IsLinear).SelectMany(volume => VolumeMapping.Map(group, volume))
            .OrderBy(range => (range.PvIndex, range.PvOffsetBytes)),
    ];
}
