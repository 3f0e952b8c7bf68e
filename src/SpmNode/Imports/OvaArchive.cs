using System.Formats.Tar;
using System.Xml;
using System.Xml.Linq;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.SpmNode.Imports;

/// <summary>An OVA (DMTF DSP0243): a tar archive of an OVF descriptor, an optional manifest and disks.</summary>
static class OvaArchive
{
    const int MostEntries = 10_000, LongestDescriptor = 16 << 20;

    /// <param name="wanted">The number or file name of a disk; null if there is only one.</param>
    /// <returns>The format that the descriptor declares.</returns>
    public static async Task<DiskFormat> ExtractAsync(
        string path, string name, string? wanted, string target, long sizeBytes, IProgress<double> progress, CancellationToken stop)
    {
        try
        {
            await using var tar = new TarReader(File.OpenRead(path));
            Dictionary<string, Stream> files = [];
            while (files.Count < MostEntries && await tar.GetNextEntryAsync(copyData: false, stop) is { } entry)
            {
                if (Path.GetFileName(entry.Name) is not ['.', '_', ..] and var file && entry.DataStream is { } data)
                {
                    files[file] = data;
                }
            }
            Stream? Find(string type) => files.FirstOrDefault(one => one.Key.EndsWith(type, StringComparison.OrdinalIgnoreCase)).Value;
            var disk = Choose(DisksOf(Find(".ovf") ?? throw new InvalidDataException("it has no .ovf descriptor")), name, wanted?.Trim());
            var content = files.GetValueOrDefault(disk.File) ?? files.GetValueOrDefault(Uri.UnescapeDataString(disk.File))
                ?? throw new InvalidDataException($"its disk '{disk.File}' is missing, or is split into chunks");
            var checksum = Find(".mf") is { } manifest ? await Checksum.FindAsync(manifest, disk.File, stop) : null;
            using var extracted = new SparseFile(target, $"{disk.File} in {name}", sizeBytes);
            await new Unpacking(content, $"{disk.File} in {name}", checksum, read => progress.Report((double)read / content.Length), stop)
                .WriteAsync(extracted, disk.IsCompressed);
            return content.Position == content.Length ? disk.Format : throw new EndOfStreamException();
        }
        catch (Exception failed)
            when (failed is InvalidDataException or EndOfStreamException or XmlException or NotSupportedException or OverflowException)
        {
            throw Refusal.Damaged($"{name} cannot be read as an OVA: "
                + $"{(failed is EndOfStreamException ? "it is truncated" : failed.Message.TrimEnd('.'))}. Download or export it again.");
        }
    }

    static List<Disk> DisksOf(Stream descriptor)
    {
        // The byte order mark decides: editors change the encoding without changing the declaration.
        using var reader = XmlReader.Create(new StreamReader(descriptor), new() { MaxCharactersInDocument = LongestDescriptor });
        var elements = XDocument.Load(reader).Descendants().ToLookup(element => element.Name.LocalName);
        static string? Value(XElement element, string name) =>
            element.Attributes().FirstOrDefault(one => one.Name.LocalName == name)?.Value;
        return
        [
            .. from disk in elements["Disk"]
               join file in elements["File"] on Value(disk, "fileRef") equals Value(file, "id")
               let href = Path.GetFileName(Value(file, "href") ?? "")
               select new Disk(href, FormatOf(Value(disk, "format")) ?? FormatOf(Path.GetExtension(href)) ?? DiskFormat.Raw,
                   Value(file, "compression") is not (null or "" or "identity")),
        ];
    }

    /// <param name="text">The address of a format's specification, or a file extension.</param>
    static DiskFormat? FormatOf(string? text)
    {
        bool Has(string word) => text?.Contains(word, StringComparison.OrdinalIgnoreCase) == true;
        return Has("vmdk") ? DiskFormat.Vmdk : Has("qcow") ? DiskFormat.Qcow2 : Has("vhd") ? DiskFormat.Vpc : null;
    }

    static Disk Choose(List<Disk> disks, string name, string? wanted) =>
        disks.Where((disk, at) => wanted is null || wanted == disk.File || wanted == $"{at + 1}").ToList() is [var only] ? only
        : disks is [] ? throw new InvalidDataException("its descriptor lists no disk")
        : throw Refusal.Invalid($"{name} has these disks: {string.Join(", ", disks.Select((disk, at) => $"{at + 1} ({disk.File})"))}. "
            + "Select one with --disk.");

    sealed record Disk(string File, DiskFormat Format, bool IsCompressed);
}
