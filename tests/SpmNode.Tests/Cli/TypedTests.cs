using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.SpmNode.Settings;
using OvirtSpm.Terminal;

namespace OvirtSpm.SpmNode.Tests.Cli;

/// What fingers type is understood, or refused with the reason.
public sealed class TypedTests
{
    [Fact]
    public void The_first_word_builds_its_group_of_commands_and_no_other() =>
        Assert.All(SpmCommand.Create().Subcommands, group => Assert.Equal(group.Name, Assert.Single(SpmCommand.Create(group.Name).Subcommands).Name));

    [Theory]
    [InlineData("127.0.0.1:7403", "http://127.0.0.1:7403")]
    [InlineData("host1", "http://host1:7400")]
    [InlineData("host1:80", "http://host1")]
    [InlineData("host1:7400/", "http://host1:7400")]
    [InlineData("[::1]", "http://[::1]:7400")]
    [InlineData("[::1]:7401", "http://[::1]:7401")]
    [InlineData("http://host1:7400", "http://host1:7400")]
    [InlineData("https://proxy", "https://proxy")]
    public void An_address_needs_neither_scheme_nor_port(string typed, string url) => Assert.Equal(url, TypedAddress.Parse(typed));

    [Theory]
    [InlineData("ftp://host1")]
    [InlineData("http://")]
    [InlineData("a b")]
    [InlineData("host1:port")]
    public void What_is_no_address_is_refused(string typed) => Assert.Equal(RefusalCode.Invalid, Assert.Throws<Refusal>(() => TypedAddress.Parse(typed)).Code);

    /// A node that other hosts reach listens on their network's address, not on loopback.
    [Fact]
    public void The_node_of_this_host_is_asked_where_it_says_that_it_listens()
    {
        var state = Directory.CreateTempSubdirectory("spm-url-").FullName;
        Assert.Equal("http://127.0.0.1:7400", LocalNode.Url(state));
        File.WriteAllText(Path.Combine(state, "url"), "http://192.0.2.1:7400\n");
        Assert.Equal("http://192.0.2.1:7400", LocalNode.Url(state));
        File.WriteAllText(Path.Combine(state, "url"), "::");
        Assert.Equal("http://127.0.0.1:7400", LocalNode.Url(state));
        Directory.Delete(state, recursive: true);
    }

    [Theory]
    [InlineData("5G", 3L << 30, 5L << 30)]
    [InlineData("+5G", 3L << 30, 8L << 30)]
    [InlineData(" +512 MiB ", 1L << 30, 3L << 29)]
    public void A_size_with_a_plus_is_added_to_what_is_there(string typed, long present, long bytes) => Assert.Equal(bytes, Sizes.ParseChange(typed).From(present));

    [Fact]
    public void Where_nothing_is_there_yet_nothing_can_be_added() => Assert.Contains("+5G", Assert.Throws<Refusal>(() => Sizes.Parse("+5G")).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("volme", "volume")]
    [InlineData("volumes", "volume")]
    [InlineData("lsit", "list")]
    [InlineData("ls", null)]
    [InlineData("snapshot", null)]
    public void A_mistyped_word_is_known_by_its_letters(string typed, string? meant) => Assert.Equal(meant, NearWord.Find(typed, ["volume", "list", "lease", "host"]));

    [Fact]
    public void Beginnings_of_uuids_are_as_long_as_they_have_to_be()
    {
        string[] volumes = ["7e7df860-0000-4000-8000-000000000001", "7e7df860-0000-4000-8000-000000000002", "0d4faa2b-0000-4000-8000-000000000001", "not-a-uuid"];
        var id = VolumeIds.Shorten(volumes[2..], VolumeIds.AmongAll);
        Assert.Equal(["0d4faa2b", "not-a-uuid"], volumes[2..].Select(id));
        Assert.Equal(volumes[0], VolumeIds.Shorten(volumes, VolumeIds.AmongAll)(volumes[0]));
    }
}
