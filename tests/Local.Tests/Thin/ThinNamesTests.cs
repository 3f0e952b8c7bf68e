using System.Text.RegularExpressions;
using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.LvmThin;

namespace OvirtSpm.Local.Tests.Thin;

/// lvm2 2.03.16 refuses each of these aliases as a name, or keeps it for itself; a volume gets one that it takes.
public partial class ThinNamesTests
{
    static readonly Guid Volume = new("12c08cd4-5076-4619-932f-92757e2c218d");

    [Theory]
    [InlineData("web7", "web7")]
    [InlineData("web 7", "web-7")]
    [InlineData("-lead", "lead")]
    [InlineData("..", "v")]
    [InlineData("a/b@c:d", "a-b-c-d")]
    [InlineData("Prüfstand", "Pr-fstand")]
    [InlineData("日本", "v")]
    [InlineData("pvmove0", "v-pvmove0")]
    [InlineData("snapshot", "v-snapshot")]
    [InlineData("disk_tdata", "v-disk-tdata")]
    [InlineData("spm-pool", "v-spm-pool")]
    [InlineData("spm_new.x", "v-spm-new.x")]
    public void An_alias_becomes_a_name_that_lvm2_takes(string alias, string name) => Assert.Equal(name, Of(alias));

    [Fact]
    public void A_volume_without_an_alias_is_called_by_its_uuid() => Assert.Equal($"{Volume}", Of(null));

    [Fact]
    public void What_is_taken_already_gets_a_number()
    {
        var taken = new HashSet<string>();
        for (var count = 0; count < 12; count++)
        {
            Assert.True(taken.Add(Of("same", taken.Contains)));
        }
        Assert.Contains("same-12", taken);
    }

    /// The kernel's name of a map has both names, with each hyphen twice, in 127 characters.
    [Fact]
    public void Group_and_volume_fit_one_name_of_the_kernel()
    {
        var taken = new HashSet<string>();
        var group = new string('g', 100);
        for (var count = 0; count < 3; count++)
        {
            var name = Of(new string('-', 40) + new string('a', 300) + "-b", taken.Contains, group);
            Assert.Matches(Legal(), name);
            Assert.True(group.Length + name.Length + name.Count(letter => letter == '-') + 1 <= 127);
            Assert.True(taken.Add(name));
        }
    }

    static string Of(string? alias, Func<string, bool>? isTaken = null, string group = "vg") =>
        ThinNames.Of(group, new VolumeNotes(Volume, VolumeContent.Disk, 0) { Alias = alias }, isTaken ?? (_ => false));

    [GeneratedRegex(@"\A[A-Za-z0-9+_.][A-Za-z0-9+_.-]*\z")]
    private static partial Regex Legal();
}
