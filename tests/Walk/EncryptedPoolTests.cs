namespace OvirtSpm.Walk;

/// <summary>Pools on cryptsetup's devices above dm-multipath, in User-Mode Linux.</summary>
[Trait("suite", "lab-paths")]
public sealed class EncryptedPoolTests
{
    [Fact]
    public void A_node_sees_through_LUKS_and_leaves_nothing_readable_on_the_LUN() => UserModeLinux.Run(directory =>
        [UserModeLinux.Script("boot.sh"), directory, UserModeLinux.Script("luks-pool.sh"), Program()]);

    [Fact(Explicit = true)]
    public void A_guest_keeps_its_data_through_a_failed_path_a_failover_an_enlargement_and_a_reboot() => FollowGuide("new_pool");

    [Fact(Explicit = true)]
    public void An_existing_pool_is_encrypted_while_its_guest_runs() => FollowGuide("existing_pool");

    static void FollowGuide(string scenario)
    {
        Assert.SkipUnless(File.Exists("/lib/systemd/systemd-cryptsetup"), "systemd: the hosts boot it (Debian package systemd)");
        Assert.SkipUnless(File.Exists($"{Environment.GetEnvironmentVariable("SPM_LAB")}/iscsi/bin/udevadm"), "udev: ./spm test unpacks it");
        UserModeLinux.Run(_ => [UserModeLinux.Script("luks-guide.sh"), Program(), Clone.At("."), scenario]);
    }

    static string Program()
    {
        Assert.SkipUnless(File.Exists("/sbin/cryptsetup"), "cryptsetup: it formats the LUN (Debian package cryptsetup-bin)");
        return Path.Combine(AppContext.BaseDirectory, "spm");
    }
}
