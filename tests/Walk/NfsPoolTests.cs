namespace OvirtSpm.Walk;

/// <summary>Two nodes on the kernel's NFS server and client, in User-Mode Linux.</summary>
[Trait("suite", "lab-nfs")]
public sealed class NfsPoolTests
{
    [Fact]
    public void A_host_takes_over_from_an_SPM_that_is_cut_off_and_reads_its_disk() => UserModeLinux.Run(directory =>
        [UserModeLinux.Script("boot.sh"), directory, UserModeLinux.Script("nfs-pool.sh"), Path.Combine(AppContext.BaseDirectory, "spm")]);

    [Fact(Explicit = true)]
    public void A_marked_guest_outlives_a_follower_and_then_the_SPM_and_its_stale_QEMU_is_destroyed() => RunOnRack("nfs-restart.sh");

    [Theory(Explicit = true)]
    [InlineData("prepare")]
    [InlineData("copy")]
    [InlineData("switchover")]
    [InlineData("written")]
    public void G13_one_host_runs_the_guest_after_each_failure_of_a_migration(string phase) => RunOnRack("nfs-migration.sh", phase);

    static void RunOnRack(string script, params string[] options)
    {
        Assert.SkipUnless(File.Exists("/usr/sbin/libvirtd") && File.Exists("/usr/bin/swtpm_setup"), "libvirt and swtpm run the guest");
        string[] arguments = [Path.Combine(AppContext.BaseDirectory, "spm"), Clone.At("tests/EndToEnd/Availability/rack.sh"), .. options];

        UserModeLinux.Run(directory => [UserModeLinux.Script("boot.sh"), directory, UserModeLinux.Script(script), .. arguments]);
    }
}
