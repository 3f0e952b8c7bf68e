using System.Buffers.Binary;
using System.Text;
using System.Text.RegularExpressions;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Formats.Foreign;

/// <summary>Checks the header of a single-file VMDK: a sparse extent with an embedded descriptor.</summary>
/// <remarks>
/// Little-endian.
/// <code>
///  0 "KDMV"   4 u32 version (1…3)   12 u64 capacity, sectors   28 u64 descriptor, sector   36 u64 its sectors
/// </code>
/// A capacity of 0 means that the data is in other files, which the descriptor names. QEMU looks for a parent's name at byte 512 regardless
/// of the header, so the descriptor must be there. Source: "Virtual Disk Format 5.0", VMware, 2011.
/// </remarks>
static partial class VmdkHeader
{
    const int HeaderBytes = 512, DescriptorOffset = 512, LongestDescriptor = 20 * 512;

    public static async ValueTask<SourceCheck> ReadAsync(IImageArea area)
    {
        var bytes = new byte[Math.Min(area.SizeBytes, DescriptorOffset + LongestDescriptor)];
        await area.ReadAsync(0, bytes);
        if (bytes.AsSpan().StartsWith("# Disk DescriptorFile"u8))
        {
            if (HasParent().IsMatch(Encoding.Latin1.GetString(bytes)))
            {
                return new SourceCheck.Refused(
                    "it is the descriptor of a VMware snapshot, and its parent's files have only the data from before that snapshot. " +
                    "Consolidate the snapshots in VMware, or convert this file with 'qemu-img convert' where all of its files are");
            }
            return new SourceCheck.Refused(
                "it is only a VMDK descriptor: the disk data is in other files, which are not opened. Import its '-flat.vmdk' as raw if " +
                "there is one, or convert it to a single file first (monolithicSparse or streamOptimized)");
        }
        if (bytes.Length < HeaderBytes || !bytes.AsSpan(0, 4).SequenceEqual("KDMV"u8))
        {
            return new SourceCheck.Refused("it does not have the header of a single-file VMDK");
        }
        var version = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(4));
        var sectors = BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(12));
        if (version is < 1 or > 3)
        {
            return new SourceCheck.Refused($"its version {version} is unknown");
        }
        if (sectors is <= 0 or > long.MaxValue / 512)
        {
            return new SourceCheck.Refused(
                $"its header specifies {sectors} sectors: the disk data is in other files, which are not opened, or it is damaged");
        }
        if (BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(28)) != DescriptorOffset / 512)
        {
            return new SourceCheck.Refused("it has no embedded descriptor after the header");
        }
        return (DescriptorProblem(Encoding.Latin1.GetString(bytes, DescriptorOffset, bytes.Length - DescriptorOffset).Split('\0')[0])
            ?? await VmdkGrains.FaultAsync(area, bytes.AsMemory(0, HeaderBytes), sectors)) is { } why
            ? new SourceCheck.Refused(why)
            : new SourceCheck.Whole(sectors * 512);
    }

    /// <returns>The problem with the descriptor, or null if it describes a self-contained disk.</returns>
    static string? DescriptorProblem(string descriptor)
    {
        var kinds = Kind().Matches(descriptor);
        if (kinds is not [{ Groups: [_, { Value: "monolithicSparse" or "streamOptimized" }] }])
        {
            return $"it is a VMDK of {(kinds is [var kind, ..] ? $"type '{kind.Groups[1].Value}'" : "unspecified type")}; " +
                "only monolithicSparse and streamOptimized are single files";
        }
        // Reject any mention of a parent, because QEMU matches the keyword anywhere in the descriptor.
        if (descriptor.Contains("parentFileNameHint", StringComparison.OrdinalIgnoreCase) || !Parentless().IsMatch(descriptor))
        {
            return "it is only part of a disk: the rest is in its parent, which is not opened. Consolidate it first";
        }
        return Extents().Matches(descriptor) is [{ Groups: [_, { Value: "SPARSE" }] }]
            ? null
            : "its descriptor refers to another file, or to more than one file";
    }

    [GeneratedRegex(@"^\s*createType\s*=\s*""([^""]*)""", RegexOptions.Multiline | RegexOptions.IgnoreCase)]
    private static partial Regex Kind();

    [GeneratedRegex(@"^\s*parentCID\s*=\s*ffffffff\s*$", RegexOptions.Multiline | RegexOptions.IgnoreCase)]
    private static partial Regex Parentless();

    [GeneratedRegex(@"^\s*(parentFileNameHint|parentCID\s*=\W*(?!ffffffff)\w)", RegexOptions.Multiline | RegexOptions.IgnoreCase)]
    private static partial Regex HasParent();

    [GeneratedRegex(@"^\s*(?:RW|RDONLY|NOACCESS)\s+\d+\s+(\w+)\b", RegexOptions.Multiline | RegexOptions.IgnoreCase)]
    private static partial Regex Extents();
}
