using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>Reaches libvirt's domains through <see cref="Virsh"/>.</summary>
sealed class VirshDomains(bool mayUseLibvirt) : ILibvirtDomains
{
    public bool IsReachable => mayUseLibvirt && (File.Exists("/run/libvirt/libvirt-sock") || File.Exists("/run/libvirt/virtqemud-sock"));

    public async Task<IReadOnlyList<string>> NamesAndUuidsAsync()
    {
        var lines = await Virsh.CallAsync("list", "--all", "--uuid") + await Virsh.CallAsync("list", "--all", "--name");
        return lines.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
    }

    public async Task<DomainXml> DefinitionAsync(string guest) =>
        DomainXml.Parse(await Virsh.RunAsync("dumpxml", guest, "--inactive", "--security-info"));

    public async Task<DomainXml> CurrentAsync(Guid guest) =>
        DomainXml.Parse(await Virsh.RunAsync("dumpxml", $"{guest}", "--security-info"));

    public Task DefineAsync(DomainXml domain) => Virsh.DefineAsync(domain);

    public Task UndefineAsync(Guid guest) => Virsh.RunAsync("undefine", $"{guest}", "--keep-nvram");

    public Task MarkAsync(Guid guest, bool isLive, string? revision) => Virsh.RunAsync("metadata", $"{guest}",
    [
        isLive ? "--live" : "--config", "--uri", PortableXml.Mark.NamespaceName,
        .. revision is null ? ["--remove"] : new[] { "--key", "spm", $"--set=<revision>{revision}</revision>" },
    ]);
}
