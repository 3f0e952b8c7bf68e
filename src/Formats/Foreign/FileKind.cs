using System.Text;
using System.Text.RegularExpressions;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Formats.Foreign;

/// <summary>
/// A file type recognized by its signature. It is used to report a wrongly declared format, never to decide how a file is read.
/// </summary>
/// <param name="Name">The type's name with its article, such as "a qcow2".</param>
/// <param name="Advice">What the user should do with such a file.</param>
/// <param name="Format">The matching import format, or null if there is none.</param>
sealed partial record FileKind(string Name, string Advice, DiskFormat? Format = null)
{
    const int ProbeBytes = 512;

    static readonly (int At, byte[] Magic, FileKind Kind)[] known =
    [
        (0, [.. "QFI"u8, 0xfb], new("a qcow2", "specify its format (--format qcow2)", DiskFormat.Qcow2)),
        (0, [.. "KDMV"u8], new("a vmdk", "specify its format (--format vmdk)", DiskFormat.Vmdk)),
        (0, [.. "# Disk DescriptorFile"u8], new("a vmdk descriptor",
            "the disk data is in the files that it refers to", DiskFormat.Vmdk)),
        (0, [.. "conectix"u8], new("a vhd", "specify its format (--format vhd)", DiskFormat.Vpc)),
        (0, [.. "vhdxfile"u8], Converted("a VHDX", "vhdx")),
        (64, [0x7f, 0x10, 0xda, 0xbe], Converted("a VDI", "vdi")),
        (0, [0x1f, 0x8b, 8], Packed("gzip", "gunzip")),
        (0, [0xfd, .. "7zXZ"u8, 0], Packed("xz", "unxz")),
        (0, [0x28, 0xb5, 0x2f, 0xfd], Packed("zstd", "unzstd")),
        (0, [0x04, 0x22, 0x4d, 0x18], Packed("lz4", "unlz4")),
        (0, [.. "BZh"u8], Packed("bzip2", "bunzip2")),
        (0, [.. "PK"u8, 3, 4], Packed("zip", "unzip")),
        (0, [.. "7z"u8, 0xbc, 0xaf, 0x27, 0x1c], Packed("7z", "7z x")),
        (257, [.. "ustar"u8], new("an archive (tar or OVA)", "unpack it first ('tar -xf'), or import an OVA with --format ova")),
        (0, [.. "Rar!"u8, 0x1a, 7], Packed("rar", "unrar x")),
        (0, [0x89, .. "LZO"u8, 0], Packed("lzop", "lzop -d")),
        (0, [.. "LZIP"u8], Packed("lzip", "lzip -d")),
        (0, [.. "QED"u8, 0], Converted("a QED image", "qed")),
        (0, [.. "WithoutFreeSpace"u8], Converted("a Parallels image", "parallels")),
        (0, [.. "WithouFreSpacExt"u8], Converted("a Parallels image", "parallels")),
        (0, [.. "VMA"u8, 0], new("a Proxmox VE backup (VMA)", "extract its disks first ('vma extract')")),
        (0, [0xbe, 0xba, 0xfe, 0xca, 0, 0, 0, 0], SnapshotDelta),
        (0, [.. "COWD"u8], SnapshotDelta),
        (0, [.. "version https://git-lfs"u8], new("a Git LFS pointer", "fetch the file that it stands for ('git lfs pull')")),
    ];

    static FileKind SnapshotDelta => new("the delta of a VMware snapshot", "consolidate the snapshots in VMware, then export the disk");

    public static async ValueTask<FileKind?> OfAsync(IImageArea area)
    {
        var start = new byte[Math.Min(area.SizeBytes, ProbeBytes)];
        await area.ReadAsync(0, start);
        return Array.Find(known, one => start.Length >= one.At && start.AsSpan(one.At).StartsWith(one.Magic)).Kind ?? OfText(start);
    }

    static FileKind? OfText(byte[] start)
    {
        using var reader = new StreamReader(new MemoryStream(start), Encoding.UTF8, detectEncodingFromByteOrderMarks: true);
        return WebPage().IsMatch(reader.ReadToEnd()) ? new("a web page", "the download returned that instead of the disk image") : null;
    }

    /// <summary>Matches the start of an HTML, XML or JSON document.</summary>
    [GeneratedRegex("""^\s*(<(!doctype|!--|\?xml|html|head|body|meta|script|title|error)|\{\s*"\w+"\s*:)""", RegexOptions.IgnoreCase)]
    private static partial Regex WebPage();

    static FileKind Packed(string by, string how) => new($"a file compressed with {by}", $"unpack it first ('{how}')");

    static FileKind Converted(string name, string format) => new(name, $"convert it first: 'qemu-img convert -f {format} -O qcow2 FILE NEW'");
}
