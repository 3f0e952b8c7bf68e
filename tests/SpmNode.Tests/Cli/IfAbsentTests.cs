using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Cli;

namespace OvirtSpm.SpmNode.Tests.Cli;

public sealed class IfAbsentTests
{
    static readonly VolumeReply Disk = VolumeReply.Merged("uuid") with { State = "ready", Role = "leaf", Part = VolumePart.Top };

    [Theory]
    [InlineData("ready", true)]
    [InlineData("initializing", false)]
    [InlineData("arriving", false)]
    [InlineData("damaged", false)]
    public void Only_a_ready_disk_or_template_is_present(string state, bool isPresent)
    {
        Assert.Equal(isPresent, IfAbsent.IsDisk(Disk with { State = state }));
        Assert.Equal(isPresent, IfAbsent.IsTemplate(Disk with { State = state, Role = "template" }, "file:///image"));
    }

    [Theory]
    [InlineData("file:///image", "raw", true)]
    [InlineData("file:///image", "tree", true)]
    [InlineData("file:///var/tmp/download", "tree", false)]
    public void A_template_that_is_fetched_later_is_present_unless_its_download_was_interrupted(string uri, string format, bool isPresent)
    {
        var template = Disk with { State = "elsewhere", Role = "template", From = new(uri, format, Fetched: false) };

        Assert.Equal(isPresent, IfAbsent.IsTemplate(template, "file:///image"));
    }
}
