namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>Runs <c>Kernels/guides.sh</c>, which follows the tutorial and the guides on two hosts in User-Mode Linux.</summary>
[Trait("suite", "libvirt")]
public sealed class MappedGuideTests(ITestOutputHelper output)
{
    [Fact(Explicit = true)]
    public async Task The_tutorial_and_the_guides_keep_every_byte_on_two_hosts_with_device_mapper()
    {
        Assert.SkipUnless(File.Exists("/dev/net/tun"), "the hosts' network needs /dev/net/tun");

        await KernelScript.RunAsync("guides.sh", output);
    }
}
