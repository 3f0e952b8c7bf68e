using System.Xml.Linq;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Workflows.Imports;

/// <summary>A disk as an OVF descriptor (DMTF DSP0243) declares it.</summary>
/// <param name="Href">The disk's file, relative to the descriptor; it may be percent-encoded.</param>
/// <param name="FileBytes">The length of the disk's file, if the descriptor states it.</param>
/// <param name="HasParent">Whether the disk holds only the differences from another disk of the descriptor.</param>
sealed record OvfDisk(string Href, DiskFormat Format, bool IsCompressed, bool IsChunked, long? FileBytes, bool HasParent)
{
    public string File => Path.GetFileName(Uri.UnescapeDataString(Href));

    /// <summary>Another disk of the descriptor holds the changes since this one, which is thus a snapshot.</summary>
    public bool IsParent { get; init; }

    /// <summary>The smallest virtual size that the descriptor allows. Producers round the capacity up to their unit.</summary>
    public double? LeastCapacityBytes { get; init; }

    public static List<OvfDisk> AllOf(Stream descriptor)
    {
        var elements = OvfText.Load(descriptor).Descendants().ToLookup(element => element.Name.LocalName);
        var (byId, byHref) = (elements["File"].ToLookup(one => Value(one, "id")), elements["File"].ToLookup(one => Value(one, "href")));
        var parents = elements["Disk"].Select(disk => Value(disk, "parentRef")).OfType<string>().ToHashSet();
        return
        [
            .. from disk in elements["Disk"]
               let reference = Value(disk, "fileRef") ?? ""
               // oVirt refers to a file by its path instead of its id.
               from file in byId[reference].Concat(byHref[reference]).Take(1)
               let href = Value(file, "href") ?? ""
               select new OvfDisk(
                   href, FormatOf(disk, href), Value(file, "compression") is not (null or "identity"), Value(file, "chunkSize") is not null,
                   long.TryParse(Value(file, "size"), out var bytes) ? bytes : null,
                   Value(disk, "parentRef") is not null && Value(disk, "volume-format") is null)
               {
                   IsParent = parents.Contains(reference) || parents.Contains(Value(disk, "diskId") ?? ""),
                   LeastCapacityBytes = LeastCapacityOf(disk),
               },
        ];
    }

    static double? LeastCapacityOf(XElement disk)
    {
        var unit = (Value(disk, "capacityAllocationUnits") ?? "byte").Split(['*', '^'], StringSplitOptions.TrimEntries) switch
        {
            ["byte"] => 1,
            ["MegaBytes"] => 1 << 20,
            ["GigaBytes"] => 1 << 30,
            ["byte", var text] when long.TryParse(text, out var factor) => factor,
            ["byte", "2", var text] when byte.TryParse(text, out var exponent) => Math.Pow(2, exponent),
            _ => (double?)null,
        };
        return long.TryParse(Value(disk, "capacity"), out var capacity) ? (capacity - 1.0) * unit + 1 : null;
    }

    static string? Value(XElement element, string name) =>
        element.Attributes().FirstOrDefault(one => one.Name.LocalName == name && one.Value != "")?.Value;

    /// <remarks>
    /// oVirt's own volume-format attribute takes precedence over a VMDK format URL, which oVirt writes even for raw volumes.
    /// </remarks>
    static DiskFormat FormatOf(XElement disk, string href) => (Value(disk, "volume-format"), FormatOf(Value(disk, "format"))) switch
    {
        ("COW", _) or (_, DiskFormat.Qcow2) => DiskFormat.Qcow2,
        (var volume, var cited) => (volume == "RAW" ? null : cited) ?? FormatOf(ExtensionOf(href)) ?? DiskFormat.Raw,
    };

    static string ExtensionOf(string href) => Path.GetExtension(href.EndsWith(".gz", StringComparison.Ordinal) ? href[..^3] : href);

    /// <param name="text">The address of a format's specification, or a file extension.</param>
    static DiskFormat? FormatOf(string? text)
    {
        bool Has(string word) => text?.Contains(word, StringComparison.OrdinalIgnoreCase) == true;
        return Has("vmdk") ? DiskFormat.Vmdk : Has("qcow") ? DiskFormat.Qcow2 : Has("vhd") ? DiskFormat.Vpc : null;
    }
}
