namespace OvirtSpm.Workflows.Hosts;

/// <summary>Runs virsh with the given arguments, and returns its output.</summary>
/// <exception cref="Refusal">virsh has failed.</exception>
delegate Task<string> RunVirsh(params string[] arguments);

/// <summary>The libvirt of any host, which the user reaches with their own credentials.</summary>
sealed class HostLibvirt(RunVirsh virsh, string uri)
{
    /// <summary>Null if virsh is not installed.</summary>
    public static RunVirsh? InstalledVirsh =>
        ProcessRunner.Find("virsh") is null ? null : arguments => HostTool.RunAsync("libvirt-clients", "virsh", arguments);

    public string Uri => uri;

    /// <returns>The names of the running and paused guests, with or without disks in the pool.</returns>
    public async Task<string[]> ListAsync(params string[] filters) => (await RunAsync(["list", .. filters, "--name"]))
        .Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <param name="movesDefinition">The guest is defined on the target instead of here. That deletes its autostart flag.</param>
    public Task MigrateAsync(string guest, HostLibvirt target, bool movesDefinition)
    {
        string[] definition = movesDefinition ? ["--persistent", "--undefinesource"] : [];
        return RunAsync(["migrate", "--live", "--auto-converge", .. definition, "--domain", guest, "--desturi", target.Uri]);
    }

    public Task<string> DumpAsync(string guest) => RunAsync(["dumpxml", "--domain", guest]);

    public Task EnableAutostartAsync(string guest) => RunAsync(["autostart", "--domain", guest]);

    Task<string> RunAsync(string[] words) => virsh([$"--connect={uri}", .. words]);
}
