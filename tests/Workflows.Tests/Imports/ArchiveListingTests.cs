using OvirtSpm.Workflows.Imports;
using Member = OvirtSpm.Workflows.Imports.ArchiveListing.Member;

namespace OvirtSpm.Workflows.Tests.Imports;

public sealed class ArchiveListingTests
{
    [Theory]
    [InlineData("disk.raw>/srv/disk.raw old/disk.raw", "disk.raw", "is a link")]
    [InlineData("disk.raw>/srv/disk.raw old/disk.raw", null, "is a link")]
    [InlineData("new.raw disk.raw>new.raw old/disk.raw", "disk.raw", "is a link")]
    [InlineData("vm/disk.raw ./vm/disk.raw", "vm/disk.raw", "several versions")]
    [InlineData("./GNUFileParts/disk.raw.2", null, "multi-volume")]
    public void No_other_file_takes_the_place_of_the_disk(string members, string? wanted, string words) =>
        Assert.Contains(words, Assert.Throws<Refusal>(() => Choose(members, wanted)).Message);

    [Theory]
    [InlineData("vm/latest.raw>disk.raw vm/disk.raw", null)]
    [InlineData("current>vm vm/disk.raw", null)]
    [InlineData("README>/usr/share/README vm/disk.raw", null)]
    [InlineData("disk.raw>/srv/disk.raw vm/disk.raw", "1")]
    public void A_link_that_leaves_no_doubt_is_ignored(string members, string? wanted) =>
        Assert.Equal("vm/disk.raw", Choose(members, wanted));

    static string Choose(string members, string? wanted) => new ArchiveListing("archive", wanted).Choose(members.Split(' ')
        .Select(one => one.Split('>') is [var link, var target] ? Member.SymbolicLink(link, target) : new Member(one, 1)));
}
