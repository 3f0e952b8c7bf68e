namespace OvirtSpm.Walk;

/// <summary>Two nodes on the kernel's NFS server and client, in User-Mode Linux.</summary>
[Trait("suite", "lab-nfs")]
public sealed class NfsPoolTests
{
    [Fact]
    public void A_host_takes_over_from_an_SPM_that_is_cut_off_and_reads_its_disk()
    {
        Assert.SkipUnless(UserModeLinux.IsUnpacked, "user-mode-linux: ./spm test unpacks it on Debian, or SPM_UML names its folder");
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "root: the kernel runs in namespaces");
        var directory = Directory.CreateTempSubdirectory("spm-nfs-").FullName;

        // The kernel ends with its PID namespace, even if the test is killed.
        var (exitCode, output, errors) = Tool.Start(
            "unshare", "--mount", "--net", "--pid", "--kill-child", "--mount-proc",
            "env", $"SPM_WALK_DIRECTORY={directory}", UserModeLinux.Script("boot.sh"), directory,
            UserModeLinux.Script("nfs-pool.sh"), Path.Combine(AppContext.BaseDirectory, "spm")).Finish();

        Assert.True(exitCode == 0, $"{directory} has the logs.\n{output}\n{errors}");
        Directory.Delete(directory, recursive: true);
    }
}
