using System.Diagnostics;
using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>Runs a script in <c>Kernels</c>, whose hosts are User-Mode Linux kernels.</summary>
static class KernelScript
{
    public static async Task RunAsync(string name, ITestOutputHelper output)
    {
        Assert.SkipUnless(File.Exists($"{Environment.GetEnvironmentVariable("SPM_UML")}/usr/bin/linux.uml"),
            "User-Mode Linux: it runs the hosts (Debian package user-mode-linux, which ./spm test unpacks in SPM_UML)");
        foreach (var tool in new[] { "libvirtd", "virsh", "virt-install", "qemu-system-x86_64", "qemu-img", "curl", "ip" })
        {
            Assert.SkipUnless(CliTool.Exists(tool), $"{tool} is not installed");
        }
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "the namespaces need root");
        var folder = Directory.CreateDirectory($"/var/tmp/spm-guides-{Guid.NewGuid():N}").FullName;

        // The kernels and their tap devices end with the script's namespaces.
        string[] namespaces = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
        using var script = Process.Start(
            new ProcessStartInfo("unshare", [.. namespaces, Clone.At($"tests/EndToEnd/Libvirt/Kernels/{name}"), CliSpm.Program])
            {
                WorkingDirectory = folder,
                RedirectStandardOutput = true,
            })!;
        var last = "";
        while (await script.StandardOutput.ReadLineAsync() is { } line)
        {
            output.WriteLine(last = line);
        }
        await script.WaitForExitAsync();

        Assert.True(script.ExitCode == 0, $"{last}\nThe logs, the backups and the LUN are in {folder}.");
        Directory.Delete(folder, recursive: true);
    }
}
