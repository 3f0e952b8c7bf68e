using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.Records;

namespace OvirtSpm.Guests.Tests;

/// <summary>A libvirt that a site has configured, or that its other tools use.</summary>
public sealed class LibvirtNeighbourTests
{
    [Theory]
    [InlineData("#lock_manager = \"lockd\"\n#user = \"root\"\nswtpm_user = \"root\"", true, null)]
    [InlineData("lock_manager = \"nop\"\ndynamic_ownership = 1", true, null)]
    [InlineData("  lock_manager='lockd' # for NFS\r\n", false, "lock_manager = \"lockd\"")]
    [InlineData("user = \"root\"", true, "as root")]
    [InlineData("user = \"+0\"", true, "as root")]
    [InlineData("user = \"root\"", false, null)]
    [InlineData("dynamic_ownership=0", true, "dynamic_ownership = 0")]
    public void The_doctor_names_the_settings_that_affect_the_pool(string settings, bool usesDirectory, string? expected)
    {
        var notes = new QemuSettings(settings).Notes(usesDirectory).ToList();

        Assert.Equal(expected is null ? 0 : 1, notes.Count);
        Assert.All(notes, note => Assert.Contains(expected!, note));
    }

    [Theory]
    [InlineData("internal error: unable to execute QEMU command 'block-commit': Could not open 'a': Permission denied")]
    [InlineData("Interner Fehler: QEMU-Befehl »block-commit« kann nicht ausgeführt werden: Could not open 'a': Permission denied")]
    [InlineData("内部错误：无法执行 QEMU 命令 'block-commit'：Could not open 'a': Permission denied")]
    public void The_answer_of_QEMU_is_found_in_any_language(string error)
    {
        var refusal = Refusal.Conflict($"virsh refused: error: {error}");

        Assert.Equal("Could not open 'a': Permission denied", LibvirtErrors.AnswerTo("block-commit", refusal));
        Assert.Null(LibvirtErrors.AnswerTo("blockdev-add", refusal));
    }

    [Fact]
    public void A_guest_that_another_tool_has_defined_again_is_reported_until_its_XML_is_registered()
    {
        using var site = new LibvirtSite();
        var original = site.Defined;
        site.Site.Step(site.Host, new Register("vm"));
        Assert.Empty(Warnings());

        site.Libvirt.Define(PortableXml.Edit(original, copy => copy.Root.SetElementValue("memory", 2048)));

        Assert.Contains("spm guest register vm --file FILE", Assert.Single(Warnings()).Text);
        Assert.Contains("--file FILE", Assert.Throws<Refusal>(() => site.Site.Step(site.Host, new Register("vm"))).Message);
        site.Site.Step(site.Host, new Register("vm", $"{site.Defined.Root}"));
        Assert.Empty(Warnings());

        List<WarningReply> Warnings()
        {
            site.Site.World.Await(site.Host.CallAsync(async _ =>
            {
                await site.Host.Attachments!.Host.PauseAsync(TimeSpan.FromSeconds(12));
                return true;
            }));
            var status = site.Site.World.Await(site.Host.CallAsync(node => Task.FromResult(node.GuestParts!.Libvirt.Definitions)));
            return [.. status.Upkeep.Warnings];
        }
    }

    [Fact]
    public void The_AppArmor_rule_allows_scratch_volumes_and_no_other_files()
    {
        var pattern = ScratchIds.AppArmorRule.Split(' ')[0].Split('/')[^1];
        bool IsAllowed(string file) => System.IO.Enumeration.FileSystemName.MatchesSimpleExpression(pattern, file);

        Assert.Contains(ScratchIds.AppArmorRule, File.ReadAllLines(Clone.At("packaging/apparmor-libvirt-qemu")));
        Assert.True(IsAllowed($"{ScratchIds.Next()}"));
        Assert.False(IsAllowed($"{ScratchIds.Next()}.meta"));
        Assert.False(IsAllowed($"{Guid.NewGuid()}"));
    }
}
