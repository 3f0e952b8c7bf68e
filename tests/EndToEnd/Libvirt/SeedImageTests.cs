using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.Workflows.Seeds;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>Reads the seeds that the usual tools write.</summary>
[Trait("suite", "libvirt")]
public sealed class SeedImageTests : IDisposable
{
    const string Files = "user-data meta-data network-config";

    readonly string folder = Directory.CreateTempSubdirectory("spm-seed-").FullName;

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Theory]
    [InlineData("cloud-localds -N network-config seed user-data", true)]
    [InlineData("cloud-localds -f vfat -N network-config seed user-data", true)]
    [InlineData("truncate -s 64M seed; mkfs.vfat -F 32 -n CIDATA seed; mcopy -oi seed " + Files + " ::", true)]
    [InlineData("xorrisofs -V CIDATA -J -o seed " + Files, true)]
    [InlineData("xorrisofs -V cidata -r -o seed " + Files, true)]
    [InlineData("xorrisofs -V config-2 -J -r -o seed " + Files, false)]
    public async Task An_image_with_the_label_cidata_is_a_seed_and_its_files_are_read(string script, bool isSeed)
    {
        foreach (var tool in new[] { "cloud-localds", "xorrisofs", "mkfs.vfat", "mcopy" })
        {
            Assert.SkipUnless(CliTool.Exists(tool), $"{tool} is not installed; './spm test libvirt' installs it as root on Debian");
        }
        await CliTool.RunAsync("bash", "-ec", $"""
            cd {folder}; touch meta-data; printf '#cloud-config\nhostname: web\n' >user-data
            printf 'version: 2\nethernets:\n  eth0:\n    addresses: [192.0.2.9/24]\n' >network-config
            {script}; truncate -s '<{Contracts.DefinitionStep.Peek.MostBytes}' seed
            """);

        var seed = SeedImage.TryRead(await File.ReadAllBytesAsync($"{folder}/seed"), "sda");

        Assert.Equal(isSeed ? new CloudSeed("sda") { HasFixedAddress = true, FixesHostName = true } : null, seed);
    }
}
