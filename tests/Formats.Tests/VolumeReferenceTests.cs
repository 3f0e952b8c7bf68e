using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Formats.Tests;

public class VolumeReferenceTests
{
    private static VolumeInfo Volume(string uuid, string? alias) => new(
        uuid, Guid.Parse(uuid), 0, VolumeTags.Created,
        alias is null ? null : VolumeSlotTests.Golden with { Description = DiskAlias.Describe(alias) }, []);

    private static readonly VolumeInfo[] All =
    [
        Volume("aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee", "data"),
        Volume("aaaabbbb-bbbb-4ccc-8ddd-eeeeeeeeeeee", "data"),
        Volume("12345678-bbbb-4ccc-8ddd-eeeeeeeeeeee", "aaaaa"),
        Volume("ffffffff-bbbb-4ccc-8ddd-eeeeeeeeeeee", "12345678-bbbb-4ccc-8ddd-eeeeeeeeeeee"),
        Volume("eeeeeeee-bbbb-4ccc-8ddd-eeeeeeeeeeee", null),
    ];

    private static string Found(string reference) => Assert.IsType<VolumeResolution.Found>(VolumeReference.Resolve(reference, All)).Volume.Name[..8];

    [Fact]
    public void A_volume_is_found_by_its_uuid_a_beginning_of_it_or_its_alias()
    {
        Assert.Equal("eeeeeeee", Found("eeeeeeee-bbbb-4ccc-8ddd-eeeeeeeeeeee"));
        Assert.Equal("eeeeeeee", Found("EEEEEEEE-BBBB-4CCC-8DDD-EEEEEEEEEEEE"));
        Assert.Equal("eeeeeeee", Found("eeee"));
        Assert.Equal("aaaabbbb", Found("  aaaabb  "));
    }

    [Fact]
    public void An_exact_alias_wins_over_the_beginning_of_a_uuid() => Assert.Equal("12345678", Found("aaaaa"));

    [Theory]
    [InlineData("", """{"DiskAlias":"new"}""")]
    [InlineData("""{"DiskAlias":"old","DiskDescription":"für Ute"}""", """{"DiskAlias":"new","DiskDescription":"für Ute"}""")]
    [InlineData("free text", """{"DiskAlias":"new","DiskDescription":"free text"}""")]
    [InlineData("""{"DiskAlias":"old","DiskDescr""", """{"DiskAlias":"new"}""")]
    public void A_new_alias_keeps_the_rest_of_the_description(string before, string after) =>
        Assert.Equal(after, DiskAlias.Rename(before, "new"));

    [Fact]
    public void The_view_of_one_volume_has_its_disk_its_template_and_its_children_and_no_other_disk()
    {
        static Guid Id(int number) => new(number, 0, 0, new byte[8]);
        static VolumeFacts Facts(int number, int image, int parent) =>
            new($"{Id(number)}", VolumeTags.Finished(Id(image), Id(parent), number).ToTags(), 0);
        VolumeFacts[] all = [Facts(1, 100, 0), Facts(2, 101, 1), Facts(3, 101, 2), Facts(4, 102, 1), Facts(5, 103, 0)];

        Assert.Equal(all[..3], new VolumeIndex(all).Around([Id(3)], withClones: true));
        Assert.Equal([all[0], all[1], all[3]], new VolumeIndex(all).Around([Id(1)], withClones: true));
    }

    [Fact]
    public void A_whole_uuid_means_that_volume_even_if_another_bears_it_as_its_alias() =>
        Assert.Equal("12345678", Found("12345678-bbbb-4ccc-8ddd-eeeeeeeeeeee"));

    [Theory]
    [InlineData("data", 2)]
    [InlineData("aaaa", 2)]
    public void What_fits_several_is_answered_with_the_list_and_never_guessed(string reference, int count)
    {
        var ambiguous = Assert.IsType<VolumeResolution.Ambiguous>(VolumeReference.Resolve(reference, All));
        Assert.Equal(count, ambiguous.Volumes.Length);
        Assert.All(ambiguous.Volumes, volume => Assert.Contains(volume.Name, ambiguous.Text));
    }

    /// Of two uuids nobody knows which one is the old disk.
    [Fact]
    public void Those_of_one_name_are_told_apart_by_size_and_age()
    {
        var (old, now) = (Volume("aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee", "data"), Volume("aaaabbbb-bbbb-4ccc-8ddd-eeeeeeeeeeee", "data"));
        old = old with { Slot = old.Slot! with { CapacityBytes = 5L << 30, CreatedUnixSeconds = 1700000000 } };
        now = now with { Slot = now.Slot! with { CapacityBytes = 1L << 30, CreatedUnixSeconds = long.MaxValue } };
        var ambiguous = Assert.IsType<VolumeResolution.Ambiguous>(VolumeReference.Resolve("data", [old, now]));
        Assert.Contains("aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee ('data', 5 GiB, created 2023-11-14 22:13 UTC), aaaabbbb-bbbb-4ccc-8ddd-eeeeeeeeeeee ('data', 1 GiB)", ambiguous.Text);
    }

    [Theory]
    [InlineData("")]
    [InlineData("   ")]
    [InlineData("eee")]
    [InlineData("DATA")]
    [InlineData("00000000-0000-0000-0000-000000000000")]
    public void What_fits_none_is_said_to_be_unknown(string reference) =>
        Assert.True(Assert.IsType<VolumeResolution.Unknown>(VolumeReference.Resolve(reference, All)).Text.Length > 20);

    [Fact]
    public void A_long_list_and_a_long_name_are_shortened()
    {
        var many = Enumerable.Range(0, 1000).Select(i => Volume($"aaaaaaaa-bbbb-4ccc-8ddd-{i:000000000000}", null));
        var ambiguous = Assert.IsType<VolumeResolution.Ambiguous>(VolumeReference.Resolve("aaaa", many));
        Assert.Contains("990 more", ambiguous.Text);
        Assert.True(Assert.IsType<VolumeResolution.Unknown>(VolumeReference.Resolve(new string('x', 100_000), All)).Text.Length < 400);
    }
}
