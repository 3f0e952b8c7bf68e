using OvirtSpm.Interop.Cli;
using OvirtSpm.Interop.Demo;

namespace OvirtSpm.Interop.Machines;

[Trait("suite", "product")]
public sealed class DockerTests
{
    [Fact(Explicit = true)]
    public async Task The_image_builds_and_the_commands_of_the_compose_file_run_a_pool()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "root: the image is built and run in namespaces");
        DemoTools.Need("buildah", "debootstrap", "yq", "prometheus");
        Assert.Contains("the commands of compose.yaml work", await CliTool.RunAsync(Clone.At("tests/docker.sh")), StringComparison.Ordinal);
    }
}
