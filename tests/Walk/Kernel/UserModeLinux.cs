namespace OvirtSpm.Walk.Kernel;

/// <summary>Debian's kernel as a process, which has the device-mapper and the NFS that this machine's kernel may lack.</summary>
static class UserModeLinux
{
    /// <summary>Where the kernel's processes find the library that is built from <c>own-maps.c</c>.</summary>
    public const string OwnMaps = "/outside/own-maps.so";

    /// <summary>How many times longer timeouts are. The whole pool shares one CPU, on which a system call is expensive.</summary>
    public const int Slowdown = 3;

    public static bool IsUnpacked => File.Exists($"{Environment.GetEnvironmentVariable("SPM_UML")}/usr/bin/linux.uml");

    public static bool IsNeededBy(Platform platform) => (platform & (Platform.Mapped | Platform.Nfs)) != 0;

    public static string Script(string name) => Path.Combine(AppContext.BaseDirectory, "Kernel", name);

    /// <summary>Runs a script that boots kernels, and fails the test if the script fails.</summary>
    /// <param name="command">Returns the command, given a new directory for its files.</param>
    public static void Run(Func<string, string[]> command)
    {
        Assert.SkipUnless(IsUnpacked, "user-mode-linux: ./spm test unpacks it on Debian, or SPM_UML names its folder");
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "root: the kernel runs in namespaces");
        var directory = Directory.CreateTempSubdirectory("spm-kernel-").FullName;

        // The kernels end with their PID namespace, even if the test is killed.
        string[] isolated = ["unshare", "--mount", "--net", "--pid", "--kill-child", "--mount-proc"];
        var (exitCode, output, errors) =
            Tool.Start([.. isolated, "env", $"SPM_WALK_DIRECTORY={directory}", .. command(directory)]).Finish();

        Assert.True(exitCode == 0, $"{directory} has the logs.\n{output}\n{errors}");
        var figures = output.Split('\n').Where(line => line.StartsWith("figure: ", StringComparison.Ordinal));
        figures.ToList().ForEach(line => TestContext.Current.TestOutputHelper?.WriteLine(line));
        Directory.Delete(directory, recursive: true);
    }
}
