using System.Text;
using LvmMetadata.Tests.Support;
using OvirtSpm.LvmMetadata.Edit;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.Store;

namespace LvmMetadata.Tests;

/// <summary>A parse that reuses the volumes of an earlier text must give exactly the result of a full one.</summary>
public sealed class VolumeReuseTests
{
    [Fact]
    public async Task A_reader_parses_only_the_volumes_that_have_changed()
    {
        var pv = await Lab.NewGroupAsync();
        var store = await Lab.LeadAsync(pv, 2);
        await store.CommitAsync(Lab.Create(store.Current, "grows", 1), new TestGuard(2), "create");
        await store.CommitAsync(Lab.Create(store.Current, "stays", 1), new TestGuard(2), "create");
        var earlier = (await MetadataReader.ReadAsync([pv])).Group!;
        var draft = new VolumeGroupDraft(store.Current);
        draft.Extend("grows", 2);
        await store.CommitAsync(draft, new TestGuard(2), "extend");

        var later = (await MetadataReader.ReadAsync([pv], earlier: earlier)).Group!;

        Assert.Same(earlier.Find("stays")!.Segments[0], later.Find("stays")!.Segments[0]);
        Assert.Equal(Describe(store.Current), Describe(later));
    }

    [Theory]
    [InlineData("extent_size = 8192", "extent_size = 4096")]
    [InlineData("pv0 {", "pv9 {")]
    [InlineData("pv0 {", "pv1 {", "pv1 {", "pv0 {")]
    public async Task Volumes_are_parsed_again_if_the_layout_has_changed(params string[] replacements)
    {
        var text = await TextOfAsync("f02-three-pvs");
        var changed = Encoding.ASCII.GetString(text);
        foreach (var pair in replacements.Chunk(2).Reverse())
        {
            var at = changed.IndexOf(pair[0], StringComparison.Ordinal);
            changed = changed.Remove(at, pair[0].Length).Insert(at, pair[1]);
        }

        AssertSameResult(text, Encoding.ASCII.GetBytes(changed));
    }

    [Theory]
    [InlineData("f01-single-pv")]
    [InlineData("f02-three-pvs")]
    [InlineData("f06-thin")]
    public async Task A_damaged_text_gives_the_same_result_after_an_intact_one_and_the_reverse(string fixture)
    {
        var (text, random) = (await TextOfAsync(fixture), new Random(1));
        for (var round = 0; round < 500; round++)
        {
            var damaged = TextMutation.Of(text, random);
            AssertSameResult(text, damaged);
            AssertSameResult(damaged, text);
        }
    }

    private static async Task<byte[]> TextOfAsync(string fixture) =>
        Lab.TextOf((await MetadataReader.ReadAsync(new FixtureFolder(fixture).Pvs())).Group!);

    private static void AssertSameResult(byte[] before, byte[] text)
    {
        VolumeGroup.TryParse(before, out var earlier);
        Assert.Equal(VolumeGroup.TryParse(text, out var full), VolumeGroupParser.Parse(text, out var reusing, earlier));
        Assert.Equal(Describe(full), Describe(reusing));
    }

    private static string[] Describe(VolumeGroup? group) => group is null ? [] :
    [
        Encoding.Latin1.GetString(Lab.TextOf(group)), $"{group.WriteRefusal} {group.Interior.UncountableVolume}",
        string.Join(' ', group.Interior.Free.Runs),
        .. group.LogicalVolumes.Select(volume =>
            $"{volume} {volume.Uuid} {volume.SizeBytes} {volume.EditRefusal} {volume.Text.Ordinal} {string.Join(' ', volume.Tags)} " +
            string.Join(' ', volume.Segments.Select(segment => $"{segment.ExtentCount} {string.Join(' ', segment.Areas)}"))),
    ];
}
