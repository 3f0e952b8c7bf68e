using System.Formats.Tar;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Qemu;
using static OvirtSpm.Workflows.Imports.ArchiveListing;

namespace OvirtSpm.Workflows.Imports;

/// <summary>An OVF package: a descriptor, an optional manifest and disks, in a tar archive (an OVA) or in a directory.</summary>
/// <param name="wanted">The number or file name of a disk; null if there is only one.</param>
sealed class OvaArchive(string path, string name, string? wanted, IProgress<double> progress, CancellationToken stop)
{
    const int MaxEntries = 10_000;

    /// <summary>Null stands for a link or an empty file, so that neither an earlier version nor a namesake takes its place.</summary>
    readonly Dictionary<string, Stream?> members = [];
    readonly List<Stream> opened = [];

    /// <summary>The descriptor's folder in the archive, with a slash at each end.</summary>
    string memberFolder = "/";

    /// <summary>Whether another disk has the chosen one's file name, so that only the exact path identifies its file.</summary>
    bool hasNamesake;

    bool IsUnpacked => name.EndsWith(".ovf", StringComparison.OrdinalIgnoreCase);

    public required Action<string> Warn { get; init; }

    /// <returns>The disk as the descriptor declares it.</returns>
    public async Task<OvfDisk> ExtractAsync(string target, long sizeBytes)
    {
        if (IsUnpacked && path != name)
        {
            throw Refusal.Invalid($"{name} is only a descriptor. Download it and its files into one directory, and import it from there.");
        }
        try
        {
            await using var file = File.OpenRead(path);
            if (!IsUnpacked)
            {
                ReadMembers(file);
            }
            var disks = OvfDisk.AllOf(IsUnpacked ? file : Descriptor());
            var disk = Choose(disks);
            if (disk.IsParent)
            {
                Warn($"'{disk.File}' in {name} is a snapshot, so the disk lacks the changes that were made after it");
            }
            hasNamesake = disks.Exists(other => other.File == disk.File && other.Href != disk.Href);
            var manifest = IsUnpacked ? ManifestBeside() : ManifestMember();
            using var extracted = new SparseFile(target, $"{disk.File} in {name}", sizeBytes);
            await CopyAsync(disk, manifest, extracted);
            return disk;
        }
        catch (NotSupportedException)
        {
            throw Refusal.Unsupported(
                $"{name} has sparse or special tar members. Unpack it with 'tar -xf', and import its .ovf file with --format ova.");
        }
        catch (InvalidDataException invalid) when (invalid.InnerException is System.Xml.XmlException or ArgumentException)
        {
            throw Refusal.Damaged($"{name} cannot be read as an OVA: {invalid.Message}. Unpack it with 'tar -xf', correct its .ovf file, "
                + "and import that file with --format ova.");
        }
        catch (Exception failed) when (failed is InvalidDataException or EndOfStreamException or OverflowException)
        {
            throw Refusal.Damaged($"{name} cannot be read as an OVA: "
                + $"{(failed is EndOfStreamException ? "it is truncated" : failed.Message.TrimEnd('.'))}. Download or export it again.");
        }
        finally
        {
            opened.ForEach(stream => stream.Dispose());
        }
    }

    void ReadMembers(Stream archive)
    {
        try
        {
            foreach (var entry in TarMembers.Of(archive).Take(MaxEntries))
            {
                // Reject sparse members: TarReader would return the sparse map and the packed extents as the content.
                if (entry is PaxTarEntry pax && pax.ExtendedAttributes.Keys.Any(key => key.Contains(".sparse.", StringComparison.Ordinal)))
                {
                    throw new NotSupportedException();
                }
                if (entry.EntryType == TarEntryType.MultiVolume || IsContinuation(entry.Name))
                {
                    throw OneVolume(name);
                }
                if (Path.GetFileName(entry.Name) is not ['.', '_', ..] && entry.DataStream is { } data)
                {
                    members[KeyOf(entry.Name)] = data;
                }
                else if (entry.EntryType != TarEntryType.Directory && KeyOf(entry.LinkName) != KeyOf(entry.Name))
                {
                    members[KeyOf(entry.Name)] = null;
                }
            }
        }
        catch (InvalidDataException) when (members.Count == 0)
        {
            throw Refusal.Damaged(
                $"{name} cannot be read as an OVA: it is not a tar archive. Unpack a zip file first; for a disk, specify its format.");
        }
    }

    async Task CopyAsync(OvfDisk disk, Stream? manifest, SparseFile target)
    {
        var parts = PartsOf(disk);
        var (checksum, verifiedChunks) = (await ChecksumAsync(manifest, disk.Href), 0);
        if (checksum is null && await ChecksumAsync(manifest, $"{disk.Href}.{parts.Count:d9}") is not null)
        {
            throw new InvalidDataException($"a chunk of its disk '{disk.File}' is missing");
        }
        foreach (var (href, chunk) in checksum is null ? parts : [])
        {
            if (await ChecksumAsync(manifest, href) is { } ofChunk)
            {
                await new Unpacking(new Joined([chunk]), $"{href} in {name}", ofChunk, _ => { }, stop).VerifyAsync();
                (chunk.Position, verifiedChunks) = (0, verifiedChunks + 1);
            }
        }
        if (manifest is not null && checksum is null && verifiedChunks < parts.Count)
        {
            Warn($"the manifest of {name} has no SHA checksum for '{disk.File}', so the disk is not verified.");
        }
        var (content, length) = (new Joined(parts.Select(part => part.Content)), parts.Sum(part => part.Content.Length));
        // The other formats reveal a truncation themselves, and oVirt states their virtual size.
        if (disk is { Format: DiskFormat.Raw, IsCompressed: false } && length < disk.FileBytes)
        {
            throw new InvalidDataException($"its disk '{disk.File}' has {length} of {disk.FileBytes} bytes");
        }
        var unpacking = new Unpacking(content, $"{disk.File} in {name}", checksum, read => progress.Report((double)read / length), stop);
        await (disk.IsCompressed ? unpacking.DecompressAsync(target) : unpacking.WriteAsync(target, mayBeCompressed: false));
        if (disk.Format == DiskFormat.Raw && target.Length < disk.LeastCapacityBytes)
        {
            Warn($"'{disk.File}' in {name} has {target.Length} bytes, which is less than the descriptor states. It may be truncated");
        }
    }

    async Task<Checksum?> ChecksumAsync(Stream? manifest, string href)
    {
        manifest?.Position = 0;
        return manifest is null ? null : await Checksum.FindAsync(manifest, href, stop);
    }

    List<(string Href, Stream Content)> PartsOf(OvfDisk disk)
    {
        if (Find(disk.Href) is { } whole)
        {
            return [(disk.Href, whole)];
        }
        List<(string Href, Stream Content)> chunks = [];
        while (disk.IsChunked && $"{disk.Href}.{chunks.Count:d9}" is var href && Find(href) is { } chunk)
        {
            chunks.Add((href, chunk));
        }
        var isShort = chunks.Sum(chunk => chunk.Content.Length) < disk.FileBytes || Find($"{disk.Href}.{chunks.Count + 1:d9}") is not null;
        return chunks is [] ? throw new InvalidDataException($"its disk '{disk.File}' is missing")
            : isShort ? throw new InvalidDataException($"a chunk of its disk '{disk.File}' is missing") : chunks;
    }

    List<(string Key, Stream Value)> OfType(string extension) =>
    [
        .. members.Where(one => one.Value is not null && one.Key.EndsWith(extension, StringComparison.OrdinalIgnoreCase))
            .Select(one => (one.Key, one.Value!)),
    ];

    Stream Descriptor()
    {
        var (key, content) = OfType(".ovf") switch
        {
            [var only] => only,
            [] => throw Refusal.Damaged(
                $"{name} cannot be read as an OVA: it has no .ovf descriptor. If it holds a disk image, specify that image's format."),
            _ => throw Refusal.Invalid(
                $"{name} has several descriptors. Unpack it with 'tar -xf', and import one .ovf file with --format ova."),
        };
        memberFolder = key[..(key.LastIndexOf('/') + 1)];
        return content;
    }

    /// <summary>Prefers the manifest with the descriptor's name. An empty one counts, so that the missing checksum is reported.</summary>
    Stream? ManifestMember()
    {
        var expected = Path.ChangeExtension(OfType(".ovf")[0].Key, ".mf");
        var own = members.Keys.FirstOrDefault(key => key.Equals(expected, StringComparison.OrdinalIgnoreCase));
        return own is null ? OfType(".mf").FirstOrDefault().Value : members[own] ?? Stream.Null;
    }

    Stream? ManifestBeside()
    {
        var (folder, expected) = (Path.GetDirectoryName(Path.GetFullPath(path))!, Path.ChangeExtension(Path.GetFileName(path), ".mf"));
        var manifests = Directory.GetFiles(folder, "*.mf", new EnumerationOptions { MatchCasing = MatchCasing.CaseInsensitive })
            .Select(file => Path.GetFileName(file)).ToList();
        var found = Find(expected) ?? Find(manifests.Find(file => file.Equals(expected, StringComparison.OrdinalIgnoreCase)) ?? expected);
        if (found is null && manifests is [var other, ..])
        {
            Warn($"the disk is not verified, because {name} has no manifest. If '{other}' is its manifest, rename that to '{expected}'.");
        }
        return found;
    }

    Stream? Find(string href)
    {
        string[] paths = [href, Uri.UnescapeDataString(href)];
        return paths.Concat(hasNamesake ? [] : paths.Select(one => Path.GetFileName(one)))
            .Select(one => IsUnpacked ? OpenBeside(one) : FindMember(one)).FirstOrDefault(found => found is not null);
    }

    /// <summary>Looks next to the descriptor. Elsewhere, as in oVirt's images/, it accepts only an unambiguous member.</summary>
    Stream? FindMember(string href)
    {
        if (members.TryGetValue(KeyOf(memberFolder + href), out var beside))
        {
            return beside ?? throw new InvalidDataException($"the content of '{href}' is missing: it is a link, or empty");
        }
        var isAmbiguous = hasNamesake && !href.Contains('/', StringComparison.Ordinal);
        var elsewhere = members.Where(member => !isAmbiguous && member.Key.EndsWith($"/{href}", StringComparison.Ordinal)).ToList();
        return elsewhere is [var only] ? only.Value : null;
    }

    /// <summary>A descriptor must not be able to import an arbitrary file of this host, so neither links nor '..' are followed.</summary>
    Stream? OpenBeside(string href)
    {
        var folder = Path.GetDirectoryName(Path.GetFullPath(path))!;
        // oVirt's layout is master/vms/UUID/UUID.ovf beside images/.
        var isOvirts = Path.GetDirectoryName(folder)?.EndsWith("/master/vms", StringComparison.Ordinal) == true;
        var file = isOvirts ? Path.GetFullPath($"{folder}/../../..") : folder;
        foreach (var part in (isOvirts ? $"images/{href}" : href).Split('/'))
        {
            if (part == ".." || !Path.Exists(file = Path.Join(file, part)))
            {
                return null;
            }
            if (new FileInfo(file).LinkTarget is not null)
            {
                throw Refusal.Conflict($"{name} refers to {file}, a symbolic link, which is not followed. Import the disk's file itself.");
            }
        }
        opened.Add(Linux.DeviceOpening.IsFile(file) ? File.OpenRead(file) : throw new InvalidDataException($"{file} is not a file"));
        return opened[^1];
    }

    OvfDisk Choose(List<OvfDisk> disks) =>
        disks.Where((disk, at) => wanted is null || Uri.UnescapeDataString(wanted) == disk.File || wanted == $"{at + 1}").ToList() switch
        {
            [{ HasParent: true } delta] => throw Refusal.Unsupported(
                $"'{delta.File}' in {name} holds only the changes to a parent disk. Export the machine with consolidated disks."),
            [var only] => only,
            _ when disks is [] => throw new InvalidDataException("its descriptor lists no disk"),
            _ => throw Refusal.Invalid($"{name} has these disks: {string.Join(", ", disks.Select((one, at) => $"{at + 1} ({one.File})"))}. "
                + "Select one with --disk."),
        };

    /// <summary>Reads streams in turn, each to its stated length.</summary>
    sealed class Joined(IEnumerable<Stream> parts) : ForwardStream
    {
        readonly Queue<Stream> left = new(parts);

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            for (; left.TryPeek(out var part); left.Dequeue())
            {
                if (part.Position < part.Length)
                {
                    return await part.ReadAsync(buffer, cancellationToken) is > 0 and var count ? count : throw new EndOfStreamException();
                }
            }
            return 0;
        }
    }
}
