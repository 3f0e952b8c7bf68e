using System.Formats.Tar;

namespace OvirtSpm.Storage.Local.Sources.Trees;

/// <summary>Streams an archive to tar, checking each entry against the rules first.</summary>
/// <remarks>
/// .NET's <see cref="TarReader"/> is not used because it fails on a newline in an attribute and on ids above 2^31, which occur in root file
/// systems. Input that tar could parse differently from this class is rejected, because an entry that only tar saw would escape the rules.
/// </remarks>
static class ArchiveCopy
{
    /// <summary>The size limit for a long name, or for all extended attributes of one file.</summary>
    const int LongestExtension = 4 << 20;

    /// <returns>Why the archive is rejected, as a clause for a message; null if it was accepted and passed to tar.</returns>
    /// <exception cref="IOException">The input ended early, or tar stopped reading.</exception>
    /// <exception cref="InvalidDataException">The input is not a tar archive, or is damaged.</exception>
    public static async Task<string?> RunAsync(ArchivePipe archive, TreeRules rules, CancellationToken stop)
    {
        // The headers that describe the next file. Tar gets them when that file has been checked.
        OrderedDictionary<TarEntryType, (TarHeader Header, byte[] Data)> held = [];
        while (true)
        {
            var header = new TarHeader(await archive.ReadAsync(TarHeader.Bytes, stop));
            if (header.IsEnd)
            {
                await archive.WriteAsync(new byte[2 * TarHeader.Bytes], stop);
                return rules.WhyNoSystem();
            }
            if (!header.HasValidChecksum)
            {
                throw new InvalidDataException("a header has an invalid checksum");
            }
            if (header.Type is TarEntryType.GlobalExtendedAttributes)
            {
                var data = await ReadExtensionAsync(archive, header, stop);
                var keys = new PaxRecords(data).Keys;
                if (keys.Any(key => key is "path" or "linkpath" or "size" || key.StartsWith("GNU.", StringComparison.Ordinal)))
                {
                    return "a global header sets one name for all files";
                }
                await WriteExtensionAsync(archive, header, data, stop);
            }
            else if (header.Type is TarEntryType.ExtendedAttributes or TarEntryType.LongPath or TarEntryType.LongLink)
            {
                if (!held.TryAdd(header.Type, (header, await ReadExtensionAsync(archive, header, stop))))
                {
                    throw new InvalidDataException("a file has two headers of the same type");
                }
            }
            else if (await CopyFileAsync(archive, rules, header, held, stop) is { } why)
            {
                return why;
            }
        }
    }

    static async Task<string?> CopyFileAsync(
        ArchivePipe archive, TreeRules rules, TarHeader header, OrderedDictionary<TarEntryType, (TarHeader Header, byte[] Data)> held,
        CancellationToken stop)
    {
        string? Long(TarEntryType type) => held.TryGetValue(type, out var text) ? TarHeader.Text(text.Data) : null;
        var pax = held.TryGetValue(TarEntryType.ExtendedAttributes, out var extended) ? new PaxRecords(extended.Data) : PaxRecords.None;
        var stored = pax.Text("path") ?? Long(TarEntryType.LongPath) ?? header.Name;
        var entry = new TreeEntry(
            header.Type, pax.Text("GNU.sparse.name") ?? stored, stored, pax.Text("linkpath") ?? Long(TarEntryType.LongLink) ?? header.Link);
        if (rules.WhyNot(entry) is { } why)
        {
            return why;
        }
        var size = pax.Size ?? header.Size;
        var hasContent = entry.Type is TarEntryType.RegularFile or TarEntryType.V7RegularFile or TarEntryType.ContiguousFile
            && !entry.Name.EndsWith('/');
        if (size > 0 && !hasContent)
        {
            // Tar would read that content as further headers.
            throw new InvalidDataException("a link, a directory or a device has content");
        }
        foreach (var (type, (before, data)) in held)
        {
            await WriteExtensionAsync(
                archive, before, type == TarEntryType.ExtendedAttributes ? [.. data, .. pax.MissingAcls()] : data, stop);
        }
        held.Clear();
        await archive.WriteAsync(header.Block, stop);
        await archive.CopyAsync(TarHeader.Padded(size), stop);
        return null;
    }

    static async Task<byte[]> ReadExtensionAsync(ArchivePipe archive, TarHeader header, CancellationToken stop) =>
        header.Size <= LongestExtension
            ? (await archive.ReadAsync((int)TarHeader.Padded(header.Size), stop))[..(int)header.Size]
            : throw new InvalidDataException($"the header of one file is larger than {LongestExtension >> 20} MiB");

    static Task WriteExtensionAsync(ArchivePipe archive, TarHeader header, byte[] data, CancellationToken stop) => archive.WriteAsync(
        (byte[])[.. header.WithSize(data.Length).Block, .. data, .. new byte[TarHeader.Padded(data.Length) - data.Length]], stop);
}
