namespace OvirtSpm.Workflows.Hosts;

/// <summary>Runs virsh with the given arguments, and returns its output.</summary>
/// <exception cref="Refusal">virsh has failed.</exception>
delegate Task<string> RunVirsh(params string[] arguments);

/// <summary>The libvirt of any host, which the user reaches with their own credentials.</summary>
/// <remarks>Guests are addressed by UUID, because virsh takes a name of digits for the id of another guest.</remarks>
sealed class HostLibvirt(RunVirsh virsh, string uri)
{
    /// <summary>Null if virsh is not installed.</summary>
    public static RunVirsh? InstalledVirsh =>
        ProcessRunner.Find("virsh") is null ? null : arguments => HostTool.RunAsync("libvirt-clients", "virsh", arguments);

    public string Uri => uri;

    /// <returns>The running and paused guests, with or without disks in the pool.</returns>
    public async Task<List<ListedDomain>> ListAsync(params string[] filters) =>
        ListedDomain.Parse(await RunAsync(["list", .. filters, "--uuid", "--name"]));

    /// <param name="movesDefinition">The guest is defined on the target instead of here. That deletes its autostart flag.</param>
    public Task MigrateAsync(Guid guest, HostLibvirt target, bool movesDefinition)
    {
        string[] definition = movesDefinition ? ["--persistent", "--undefinesource"] : [];
        return RunAsync(["migrate", "--live", "--auto-converge", .. definition, "--domain", $"{guest}", "--desturi", target.Uri]);
    }

    public Task<string> DumpAsync(Guid guest) => RunAsync(["dumpxml", "--domain", $"{guest}"]);

    public Task EnableAutostartAsync(Guid guest) => RunAsync(["autostart", "--domain", $"{guest}"]);

    Task<string> RunAsync(string[] words) => virsh([$"--connect={uri}", .. words]);
}
