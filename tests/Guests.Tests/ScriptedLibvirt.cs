using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Guests.Tests;

/// <summary>A host's libvirt with its files, and at most one running domain. There is a crash point after each change.</summary>
sealed class ScriptedLibvirt(GuestWorld world, string root) : ILibvirtDomains
{
    /// <summary>A definition with this text is rejected.</summary>
    public const string Typo = "<memory unit=\"Gigs\">1</memory>";

    /// <summary>libvirt's id of the running domain.</summary>
    public const string RunningId = "28";

    readonly Dictionary<string, DomainXml> defined = [];

    public bool IsReachable { get; set; }

    public DomainXml? Running { get; private set; }

    public IReadOnlyCollection<DomainXml> Defined => defined.Values;

    public Task<IReadOnlyList<string>> NamesAndUuidsAsync() =>
        Task.FromResult<IReadOnlyList<string>>([.. Defined.SelectMany(domain => new[] { domain.Name, $"{domain.Uuid}" })]);

    public Task<DomainXml> DefinitionAsync(string guest) => Task.FromResult(DomainXml.Parse($"{Find(guest).Root}"));

    public Task<DomainXml> CurrentAsync(Guid guest) => Running?.Uuid == guest ? Task.FromResult(Running) : DefinitionAsync($"{guest}");

    public Task DefineAsync(DomainXml domain)
    {
        Define(domain);
        return world.StepAsync($"libvirt defines {domain.Name}");
    }

    public Task UndefineAsync(Guid guest)
    {
        Undefine(Find($"{guest}").Name);
        return world.StepAsync("libvirt undefines a domain");
    }

    public Task MarkAsync(Guid guest, bool isLive, string? revision) =>
        isLive ? Task.CompletedTask : DefineAsync(PortableXml.Edit(Find($"{guest}"), copy => PortableXml.SetRevision(copy, revision)));

    public void Define(DomainXml domain)
    {
        if ($"{domain.Root}".Contains("machine=\"q35\"") && domain.Disks.Any(disk => disk.Target == "hda"))
        {
            throw Refusal.Conflict("virsh refused: IDE controllers are unsupported for this machine type");
        }
        if ($"{domain.Root}".Contains(Typo) || Defined.Any(other => other.Name == domain.Name != (other.Uuid == domain.Uuid)))
        {
            throw Refusal.Conflict("virsh refused: the XML is invalid, or its name or UUID is in use");
        }
        defined[domain.Name] = domain;
        Write($"{root}/etc/libvirt/qemu/{domain.Name}.xml", $"{domain.Root}");
    }

    public void Undefine(string name)
    {
        if (defined.Remove(name))
        {
            File.Delete($"{root}/etc/libvirt/qemu/{name}.xml");
        }
    }

    public void Run(DomainXml domain)
    {
        Running = domain;
        Write($"{root}/run/libvirt/qemu/{domain.Name}.pid", "1");
        Write($"{root}/run/libvirt/qemu/{domain.Name}.xml", $"<domstatus>{domain.Root}</domstatus>");
    }

    public void Exit()
    {
        Running = null;
        Directory.Delete($"{root}/run/libvirt/qemu", recursive: true);
    }

    public static void Write(string file, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, text);
    }

    DomainXml Find(string guest)
    {
        // virsh tries an id before a name.
        if (Running is not null && guest == RunningId)
        {
            return Running;
        }
        return Defined.FirstOrDefault(domain => domain.Name == guest || $"{domain.Uuid}" == guest)
            ?? throw Refusal.Conflict($"virsh refused: failed to get domain '{guest}'");
    }
}
