namespace OvirtSpm.Guests.Definitions;

/// <summary>Finds this host's unregistered guests that would get a new TPM or blank UEFI variables on another host.</summary>
sealed class UnregisteredFirmware(LiveHost host, DomainDisks poolDisks, GuestFolder folder)
{
    Dictionary<string, (DateTime Written, DomainXml? AtRisk)> files = [];

    public IReadOnlyList<WarningReply> Warnings { get; private set; } = [];

    /// <summary>Parses only the definitions that have changed.</summary>
    public Task StepAsync()
    {
        var definitions = LibvirtFiles.DefinitionFolder(folder.Root);
        var applies = folder.HasLibvirt && folder.Libvirt.CanReadFiles && Directory.Exists(definitions)
            && host.Node().KnownHosts().Count(member => member.Url is [_, ..]) > 1;
        files = (applies ? Directory.GetFiles(definitions, "*.xml") : []).ToDictionary(file => file, Check);
        var atRisk = files.Values.Select(file => file.AtRisk).OfType<DomainXml>();
        Warnings = [.. atRisk.ExceptBy(folder.Published, one => one.Name).Select(Warn)];
        return Task.CompletedTask;
    }

    static WarningReply Warn(DomainXml domain)
    {
        var parts = string.Join(" and ", FirmwareFiles.Of(domain, "").Parts.Select(FirmwareState.Title));
        return new(WarningReply.Care, $"guest '{domain.Name}' is not registered, so it would lose its {parts} on another host. Run "
            + $"'spm guest register {Shell.Name(domain.Name)}' on its host")
        {
            Code = ProblemCode.Guest, Guest = domain.Name,
        };
    }

    (DateTime Written, DomainXml? AtRisk) Check(string file)
    {
        var written = File.GetLastWriteTimeUtc(file);
        if (files.TryGetValue(file, out var known) && known.Written == written)
        {
            return known;
        }
        var domain = LibvirtFiles.TryRead(file);
        var isAtRisk = domain is not null && PortableXml.RevisionOf(domain) is null && FirmwareFiles.Of(domain, "").Parts.Any()
            && poolDisks.Of(domain) is var found && found.Any(disk => !disk.Xml.ReadOnly)
            && domain.Disks.All(disk => disk.ReadOnly || disk.Layers is [] || DiskPaths.EndsWithUuid(disk.Layers[0].Path));
        return (written, isAtRisk ? domain : null);
    }
}
