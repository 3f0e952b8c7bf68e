using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Machines;

[Trait("suite", "product")]
public sealed class DockerTests
{
    [Fact(Explicit = true)]
    public async Task The_compose_file_runs_a_pool_on_a_real_engine()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "root: the engine runs in namespaces");
        var report = await CliTool.RunAsync(Clone.At("tests/docker.sh"));
        TestContext.Current.TestOutputHelper?.WriteLine(report);
        Assert.Matches(@"(?m)^[1-9]\d* passed, 0 failed$", report);
    }
}
