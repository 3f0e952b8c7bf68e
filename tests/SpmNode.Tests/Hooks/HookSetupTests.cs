using OvirtSpm.Linux.Processes;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Hooks;

public sealed class HookSetupTests : IDisposable
{
    readonly string folder = Directory.CreateTempSubdirectory("spm-hook-setup-").FullName;

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Fact]
    public void The_doctor_notes_that_the_example_hook_lacks_its_mail_program()
    {
        Assert.Empty(MailCheck.Run(folder, _ => null));
        File.Copy(Clone.At("packaging/health-mail"), $"{Directory.CreateDirectory($"{folder}/health").FullName}/mail");

        Assert.True(Assert.Single(MailCheck.Run(folder, _ => null)).IsNote);
        Assert.Empty(MailCheck.Run(folder, program => $"/usr/bin/{program}"));
    }

    [Theory]
    [InlineData("-900\n", "0")]
    [InlineData("500\n", "500\n")]
    public void A_child_does_not_keep_the_nodes_protection_from_the_OOM_killer(string inherited, string expected)
    {
        var score = $"{Directory.CreateDirectory($"{folder}/7").FullName}/oom_score_adj";
        File.WriteAllText(score, inherited);

        OomScore.Unprotect(7, folder);

        Assert.Equal(expected, File.ReadAllText(score));
    }
}
