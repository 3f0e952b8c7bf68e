using OvirtSpm.Contracts;
using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.Local.Sources;

namespace OvirtSpm.Local.Tests.Sources;

public sealed class TemplateAddressTests
{
    [Theory]
    [InlineData("file:///a%20b/%C3%BC%25%3F.raw", "raw", "file:///a b/ü%25%3F.raw", "raw")]
    [InlineData("file://localhost/a b/ü.vhd", "vhd", "file:///a b/ü.vhd", "vpc")]
    [InlineData("file:/a.tar.gz", "tree", "file:///a.tar.gz", "tree")]
    [InlineData("nbd://host/", "", "nbd://host/", "raw")]
    [InlineData("nbd://[fe80::1%25eth0]:10809/disk@1", "qcow2", "nbd://[fe80::1%25eth0]:10809/disk@1", "qcow2")]
    [InlineData("nbd+unix:///disk?socket=/run/a%20b", "", "nbd+unix:///disk?socket=/run/a%20b", "raw")]
    [InlineData("spm://token@host:7400/web%20server", "", "spm://token@host:7400/web%20server", "raw")]
    public async Task What_was_typed_is_kept_as_it_was_meant(string uri, string format, string kept, string keptFormat)
    {
        await using var folder = new TemplateFolder();
        var origin = folder.Sources.Check(new TemplateOrigin(uri, format));
        Assert.Equal((kept, keptFormat), (origin.Uri, origin.Format));
        Assert.Equal(origin, folder.Sources.Check(origin));
    }

    [Theory]
    [InlineData("", "raw", "is not a template address")]
    [InlineData("/a/path", "raw", "is not a template address")]
    [InlineData("FILE:///a", "raw", "is not a template address")]
    [InlineData("../x:///a", "raw", "is not a template address")]
    [InlineData("file:///a#b", "raw", "%23")]
    [InlineData("file:///a?b", "raw", "%3F")]
    [InlineData("file://other/a", "raw", "a local file")]
    [InlineData("file:a", "raw", "a local file")]
    [InlineData("file:///a", "", "must be specified")]
    [InlineData("file:///a", "iso", "must be specified")]
    [InlineData("nbd:///x", "raw", "is not the address of an NBD export")]
    [InlineData("nbd://host:99999/x", "raw", "is not a template address")]
    [InlineData("nbd+unix:///x", "raw", "is not the address of an NBD export")]
    [InlineData("nbd+unix:///x?socket=relative", "raw", "is not the address of an NBD export")]
    [InlineData("nbd://host/x", "tree", "requires an archive")]
    [InlineData("spm://host", "raw", "is not the address of a volume")]
    [InlineData("spm://host/a/b", "raw", "is not the address of a volume")]
    [InlineData("spm://host/a", "qcow2", "--format raw")]
    [InlineData("nfs://host/a", "raw", "there is no program")]
    [InlineData("smb://me:secret@host/a?key=secret", "raw", "there is no program")]
    [InlineData("smb://me:se/secret@host/a", "raw", "%2F")]
    [InlineData("smb://me:12/secret@host/a", "raw", "%2F")]
    [InlineData("smb://me:x#secret@host/a", "raw", "%2F")]
    public async Task What_cannot_be_an_address_is_refused_when_it_is_typed_and_passwords_are_not_repeated(string uri, string format, string why)
    {
        await using var folder = new TemplateFolder();
        var refusal = Assert.Throws<Refusal>(() => folder.Sources.Check(new TemplateOrigin(uri, format)));
        Assert.Equal(RefusalCode.Invalid, refusal.Code);
        Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("file:///a b/ü%25.raw", "file:///a b/ü%25.raw")]
    [InlineData("nbd+unix:///disk?socket=/run/x", "nbd+unix:///disk?socket=/run/x")]
    [InlineData("spm://token@host:7400/v", "spm://***@host:7400/v")]
    [InlineData("smb://me:a@b:c@host/share/x?vers=3", "smb://***@host/share/x?***")]
    [InlineData("smb://me:a/b@host/x", "smb:***")]
    [InlineData("s3:bucket/x", "s3:bucket/x")]
    public void Passwords_are_not_shown(string uri, string shown) => Assert.Equal(shown, TemplateAddress.Show(uri));

    [Fact]
    public void Passwords_are_taken_out_of_what_a_program_says()
    {
        var address = TemplateAddress.Parse("smb://me:p%40ss@host/x?key=abc");
        Assert.Equal("mount: smb://***@host/x?***: user=me,pass=***,key=*** denied", address.Hide("mount: smb://me:p%40ss@host/x?key=abc: user=me,pass=p@ss,key=abc denied"));
    }
}
