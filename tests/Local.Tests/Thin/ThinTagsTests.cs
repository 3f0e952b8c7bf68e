using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.LvmThin;

namespace OvirtSpm.Local.Tests.Thin;

/// What people typed comes back from tags, which allow few characters and are not long.
public class ThinTagsTests
{
    static readonly VolumeNotes Plain = new(Guid.NewGuid(), VolumeContent.Disk, 1 << 30) { Created = new(2026, 1, 2, 3, 4, 5, 678, TimeSpan.Zero) };

    public static TheoryData<string> Cases => new(All.Keys);

    static Dictionary<string, VolumeNotes> All => new()
    {
        ["nothing but a uuid"] = Plain,
        ["an alias with blanks, signs and letters beyond ASCII"] = Plain with { Alias = "web 7 &=/{}\"' ÄЖ日😀" },
        ["an alias that is an escape"] = Plain with { Alias = "&32&" },
        ["a description that is longer than a tag"] = Plain with { Description = new string('ß', 1000) + "end" },
        ["a template with an address"] = Plain with { IsTemplate = true, From = new TemplateOrigin("nbd://host:10809/disk?a=b&c", "qcow2", AllowDevices: true) },
        ["a volume that begins anew"] = Plain with { Origin = Guid.NewGuid(), Resets = true },
        ["a preallocated one"] = Plain with { IsWhole = true },
    };

    [Theory, MemberData(nameof(Cases))]
    public void Notes_come_back_as_they_were(string what)
    {
        var notes = All[what];
        var tags = ThinTags.Of(notes);
        Assert.All(tags, tag => Assert.Matches(@"\A[A-Za-z0-9_+./=!:&#-]{1,1000}\z", tag));
        Assert.Equal(notes, ThinTags.Parse([.. tags.Append(ThinTags.Unfinished).Reverse()], notes.SizeBytes));
        Assert.Equal(notes, Assert.Single(ThinTags.ParseKnown([.. ThinTags.OfKnown(notes), "SPM_POOL_x", "theirs"])));
    }

    [Fact]
    public void What_is_known_of_several_volumes_stays_apart()
    {
        var other = Plain with { Uuid = Guid.NewGuid(), Alias = "other" };
        string[] tags = [.. ThinTags.OfKnown(Plain), .. ThinTags.OfKnown(other)];
        Assert.Equal(2, ThinTags.ParseKnown(tags).Count);
        Assert.Equal(other, Assert.Single(ThinTags.ParseKnown(tags.Except(ThinTags.KnownOf(tags, Plain.Uuid)))));
    }

    [Theory]
    [InlineData("theirs")]
    [InlineData("SPM_VOLUME_")]
    [InlineData("SPM_VOLUME_12345")]
    public void A_volume_without_a_whole_uuid_is_none_of_ours(string tag) => Assert.Null(ThinTags.Parse([tag, "SPM_ALIAS=x"], 1));

    [Fact]
    public void A_value_that_cannot_be_read_is_none()
    {
        var notes = ThinTags.Parse([ThinTags.Volume + Plain.Uuid, "SPM_ALIAS=a&b", "SPM_CREATED=yesterday", "SPM_ORIGIN=x"], 7);
        Assert.Equal(new VolumeNotes(Plain.Uuid, VolumeContent.Disk, 7), notes);
    }
}
