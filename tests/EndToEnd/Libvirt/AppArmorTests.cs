namespace OvirtSpm.EndToEnd.Libvirt;

[Trait("suite", "libvirt")]
public sealed class AppArmorTests(ITestOutputHelper output)
{
    [Fact]
    public Task After_the_setup_a_confined_guest_is_backed_up_in_a_directory_and_can_open_no_other_volume() =>
        KernelScript.RunAsync("apparmor.sh", output);

    [Fact]
    public Task A_confined_guest_can_open_neither_the_disks_nor_the_backup_nor_the_monitor_of_another() =>
        KernelScript.RunAsync("sockets.sh", output);

    [Fact(Explicit = true)]
    public async Task A_confined_guest_migrates_on_device_mapper_between_nodes_in_their_systemd_units()
    {
        Assert.SkipUnless(File.Exists("/dev/net/tun"), "the hosts' network needs /dev/net/tun");

        await KernelScript.RunAsync("migration.sh", output);
    }
}
