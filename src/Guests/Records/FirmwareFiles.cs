using System.Text.Json.Serialization;
using System.Xml.Linq;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Records;

/// <summary>Where libvirt keeps a guest's firmware state on this host. It assigns the files' owners when the guest starts.</summary>
/// <param name="Nvram">The file; null without UEFI.</param>
/// <param name="Tpm">The directory; null without an emulated TPM.</param>
sealed record FirmwareFiles(string? Nvram, string? Tpm)
{
    const UnixFileMode Traversable = PrivateFile.Mode | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>The parts of <see cref="FirmwareState.Parts"/> that the guest has.</summary>
    [JsonIgnore]
    public IEnumerable<string> Parts => FirmwareState.Parts.Where(part => (part == FirmwareState.Nvram ? Nvram : Tpm) is not null);

    /// <param name="root">The prefix of all paths.</param>
    public static FirmwareFiles Of(DomainXml domain, string root)
    {
        var os = domain.Root.Element("os");
        var (nvram, loader) = (os?.Element("nvram"), os?.Element("loader"));
        var isUefi = (string?)os?.Attribute("firmware") == "efi" || (string?)loader?.Attribute("type") == "pflash" || nvram is not null;
        var hasNvram = isUefi && (string?)loader?.Attribute("stateless") != "yes" && !HasForeignNvram(domain);
        var hasTpm = PortableXml.EmulatedTpms(domain.Root).Any() && !HasForeignTpm(domain);
        return new(
            hasNvram ? root + (GivenPath(nvram) ?? DefaultNvram(domain)) : null,
            hasTpm ? $"{root}/var/lib/libvirt/swtpm/{domain.Uuid}" : null);
    }

    /// <returns>A sentence for each part of the firmware state that <see cref="Of"/> cannot locate, and that no archive has.</returns>
    public static List<string> Unlocated(DomainXml domain)
    {
        List<string> parts = [];
        if (HasForeignNvram(domain))
        {
            parts.Add($"the UEFI variables of guest '{domain.Name}' are not saved, because its NVRAM is not a file");
        }
        if (HasForeignTpm(domain))
        {
            parts.Add($"the TPM of guest '{domain.Name}' is not saved, because its state is not in libvirt's default location");
        }
        return parts;
    }

    /// <summary>Removes the locations of the NVRAM and the TPM, so that libvirt derives them from the guest's name and UUID.</summary>
    /// <returns>A warning for each location that was not the default one.</returns>
    public static List<string> UseDefaults(DomainXml domain)
    {
        var warnings = Unlocated(domain);
        foreach (var nvram in domain.Root.Elements("os").Elements("nvram"))
        {
            if (GivenPath(nvram) is { } path && path != DefaultNvram(domain))
            {
                warnings.Add($"the UEFI variables of guest '{domain.Name}' go to {DefaultNvram(domain)} instead of {path}");
            }
            nvram.RemoveNodes();
            nvram.SetAttributeValue("type", null);
        }
        PortableXml.EmulatedTpms(domain.Root).Elements("source").Remove();
        return warnings;
    }

    /// <summary>Removes the NVRAM's path if it is the one that libvirt fills in.</summary>
    public static DomainXml WithoutDefaultPath(DomainXml domain) => PortableXml.Edit(domain, copy =>
        copy.Root.Elements("os").Elements("nvram").Where(nvram => nvram.Value == DefaultNvram(copy)).Nodes().Remove());

    public void Delete()
    {
        if (File.Exists(Nvram))
        {
            File.Delete(Nvram);
        }
        if (Directory.Exists(Tpm))
        {
            Directory.Delete(Tpm, recursive: true);
        }
    }

    /// <returns>A copy that names its NVRAM file; null if the definition does so already, or has none.</returns>
    public static DomainXml? WithNvramPath(DomainXml domain)
    {
        if (Of(domain, "").Nvram is not { } path || GivenPath(domain.Root.Element("os")!.Element("nvram")) is not null)
        {
            return null;
        }
        return PortableXml.Edit(domain, copy =>
        {
            var os = copy.Root.Element("os")!;
            os.SetElementValue("nvram", path);
            os.Element("nvram")!.SetAttributeValue("type", null);
        });
    }

    /// <param name="flushes">The state is about to be saved. After a power failure, the files must not be older than the pool's.</param>
    public FirmwareState Read(bool flushes = false) =>
        new(Paths().Select(file => KeyValuePair.Create(file.Name, ReadFile(file.Path, flushes))));

    /// <summary>Replaces the NVRAM or the TPM. Files that the state does not have are deleted.</summary>
    public void Write(string part, FirmwareState state)
    {
        foreach (var (name, path) in Paths().Where(file => FirmwareState.IsOf(file.Name, part)))
        {
            if (state.Files.TryGetValue(name, out var content))
            {
                CreateFolder(Path.GetDirectoryName(path)!);
                FileReplacement.Write(path, content, PrivateFile.Mode, replace: true);
            }
            else if (File.Exists(path))
            {
                File.Delete(path);
            }
        }
    }

    public static bool HasForeignNvram(DomainXml domain) =>
        domain.Root.Elements("os").Elements("nvram").Attributes("type").Any(type => type.Value != "file");

    static bool HasForeignTpm(DomainXml domain) => PortableXml.EmulatedTpms(domain.Root).Elements("source").Any()
        || domain.Root.Elements("devices").Elements("tpm").Elements("backend").Attributes("type").Any(type => type.Value == "external");

    static string? GivenPath(XElement? nvram) =>
        ((string?)nvram?.Element("source")?.Attribute("file") ?? nvram?.Value.Trim()) is { Length: > 0 } path ? path : null;

    public static string? FormatOf(DomainXml domain) => domain.Root.Element("os") is { } os
        ? (string?)(os.Element("nvram")?.Attribute("format") ?? os.Element("loader")?.Attribute("format")) : null;

    static string DefaultNvram(DomainXml domain) =>
        $"/var/lib/libvirt/qemu/nvram/{domain.Name}_VARS.{(FormatOf(domain) == "qcow2" ? "qcow2" : "fd")}";

    IEnumerable<(string Name, string Path)> Paths() =>
        from name in FirmwareState.Names
        let path = name == FirmwareState.Nvram ? Nvram : Tpm is null ? null : Path.Combine(Tpm, name[(FirmwareState.Tpm.Length + 1)..])
        where path is not null
        select (name, path);

    static void CreateFolder(string path)
    {
        if (!Directory.Exists(path))
        {
            CreateFolder(Path.GetDirectoryName(path)!);
            Directory.CreateDirectory(path).UnixFileMode = Traversable;
        }
    }

    static byte[] ReadFile(string path, bool flushes)
    {
        var file = new FileInfo(path);
        if (!file.Exists || file.Length == 0)
        {
            return [];
        }
        // QEMU's user owns the directory, and could have the node read any file through a link.
        if (file.LinkTarget is not null || file.Length > FirmwareState.LargestFileBytes)
        {
            throw Refusal.Conflict($"{path} must be a regular file of at most {SizeText.Format(FirmwareState.LargestFileBytes)}.");
        }
        using var stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0);
        var content = new byte[Math.Min(stream.Length, FirmwareState.LargestFileBytes)];
        stream.ReadExactly(content);
        if (flushes)
        {
            FileFlush.ToStorage(stream.SafeFileHandle, path);
        }
        return content;
    }
}
