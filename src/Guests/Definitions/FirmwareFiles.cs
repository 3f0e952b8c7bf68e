using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Definitions;

/// <summary>Where libvirt keeps a guest's firmware state on this host. It assigns the files' owners when the guest starts.</summary>
/// <param name="Nvram">The file; null without UEFI.</param>
/// <param name="Tpm">The directory; null without an emulated TPM.</param>
sealed record FirmwareFiles(string? Nvram, string? Tpm)
{
    const UnixFileMode Traversable = PrivateFile.Mode | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <param name="root">The prefix of all paths.</param>
    public static FirmwareFiles Of(DomainXml domain, string root)
    {
        var os = domain.Root.Element("os");
        var (nvram, loader) = (os?.Element("nvram"), os?.Element("loader"));
        var isUefi = (string?)os?.Attribute("firmware") == "efi" || (string?)loader?.Attribute("type") == "pflash" || nvram is not null;
        var extension = (string?)(nvram?.Attribute("format") ?? loader?.Attribute("format")) == "qcow2" ? "qcow2" : "fd";
        var path = ((string?)nvram?.Element("source")?.Attribute("file") ?? nvram?.Value.Trim()) is { Length: > 0 } given ? given
            : $"/var/lib/libvirt/qemu/nvram/{domain.Name}_VARS.{extension}";
        return new(
            isUefi && (string?)loader?.Attribute("stateless") != "yes" ? root + path : null,
            PortableXml.EmulatedTpms(domain.Root).Any() ? $"{root}/var/lib/libvirt/swtpm/{domain.Uuid}" : null);
    }

    /// <param name="flushes">The state is about to be saved. After a power failure, the files must not be older than the pool's.</param>
    public FirmwareState Read(bool flushes = false) =>
        new(Paths().Select(file => KeyValuePair.Create(file.Name, ReadFile(file.Path, flushes))));

    /// <summary>Replaces the NVRAM and the TPM, as far as the state has them.</summary>
    public void Write(FirmwareState state)
    {
        foreach (var (name, path) in Paths())
        {
            if (state.Files.TryGetValue(name, out var content))
            {
                if (!content.AsSpan().SequenceEqual(ReadFile(path, flushes: true)))
                {
                    CreateFolder(Path.GetDirectoryName(path)!);
                    FileReplacement.Write(path, content, PrivateFile.Mode, replace: true);
                }
            }
            else if (name != FirmwareState.Nvram && state.HasTpm && File.Exists(path))
            {
                File.Delete(path);
            }
        }
    }

    IEnumerable<(string Name, string Path)> Paths() =>
        from name in FirmwareState.Names
        let path = name == FirmwareState.Nvram ? Nvram : Tpm is null ? null : Path.Combine(Tpm, name[FirmwareState.Tpm.Length..])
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
            RandomAccess.FlushToDisk(stream.SafeFileHandle);
        }
        return content;
    }
}
