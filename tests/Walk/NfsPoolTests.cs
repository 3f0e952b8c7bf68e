namespace OvirtSpm.Walk;

/// <summary>Two nodes on the kernel's NFS server and client, in User-Mode Linux.</summary>
[Trait("suite", "lab-nfs")]
public sealed class NfsPoolTests
{
    [Fact]
    public void A_host_takes_over_from_an_SPM_that_is_cut_off_and_reads_its_disk() => UserModeLinux.Run(directory =>
        [UserModeLinux.Script("boot.sh"), directory, UserModeLinux.Script("nfs-pool.sh"), Path.Combine(AppContext.BaseDirectory, "spm")]);
}
