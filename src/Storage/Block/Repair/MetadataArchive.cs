using System.Security.Cryptography;
using System.Text;

namespace OvirtSpm.Storage.Block.Repair;

/// <summary>A saved copy of the metadata: a dump, a file of vgcfgbackup, or a node's archive, which also has the slots.</summary>
/// <remarks>
/// An archive is a dump followed by comments, so every program that reads a dump accepts it:
/// <code>
/// # spm slot VOLUME BASE64     the text of a volume's slot
/// # spm sha256 HEX             of all bytes before this line
/// </code>
/// </remarks>
/// <param name="Name">The file, for messages.</param>
sealed record MetadataArchive(string Name, VolumeGroup Group, IReadOnlyDictionary<string, VolumeSlot> Slots)
{
    const string Comment = "# spm ", ChecksumLine = Comment + "sha256 ";

    ILookup<Guid?, string> Chains => field ??= ChainsOf(Group);

    /// <param name="previous">Supplies the slots that have been damaged since.</param>
    public static MetadataArchive Of(DomainView view, MetadataArchive? previous)
    {
        var earlier = view.Volumes.Any(volume => volume.Has(VolumeProblemKind.UnreadableSlot)) ? previous?.SlotsValidIn(view.Group) : null;
        return new(
            "", view.Group, view.Volumes.Select(volume => (volume.Name, Slot: volume.Slot ?? earlier?.GetValueOrDefault(volume.Name)))
            .Where(one => one.Slot is not null).ToDictionary(one => one.Name, one => one.Slot!));
    }

    /// <exception cref="Refusal">The file is damaged, or is not metadata.</exception>
    public static MetadataArchive Parse(string name, byte[] file)
    {
        var text = Encoding.Latin1.GetString(file);
        var checksumAt = text.LastIndexOf($"\n{ChecksumLine}", StringComparison.Ordinal) + 1;
        if (checksumAt > 0 && text[(checksumAt + ChecksumLine.Length)..].Trim() != Checksum(file.AsSpan(0, checksumAt)))
        {
            throw Refusal.Invalid($"{name} does not match its checksum: it is damaged, or was edited. Specify another file.");
        }
        var end = checksumAt > 0 ? text.IndexOf($"\n{Comment}", StringComparison.Ordinal) : file.Length;
        if (BackupText.TryRead(file.AsMemory(0, end), out var group) is { } problem)
        {
            throw Refusal.Invalid(
                $"{name} does not contain volume group metadata: {problem}. Specify a file written by 'spm metadata dump' or vgcfgbackup.");
        }
        Dictionary<string, VolumeSlot> slots = [];
        foreach (var line in text[end..].Split('\n'))
        {
            var bytes = new byte[SlotGeometry.TextBytes];
            if (line.Split(' ') is [_, _, "slot", var volume, var encoded] && Convert.TryFromBase64String(encoded, bytes, out _)
                && VolumeSlot.TryParse(bytes, out var slot) == SlotError.None)
            {
                slots[volume] = slot!;
            }
        }
        return new(name, group!, slots);
    }

    /// <summary>The text of a volume group, without the closing NUL.</summary>
    public static byte[] TextOf(VolumeGroup group)
    {
        var text = new byte[group.TextLength];
        return text.AsSpan(0, group.WriteText(text)).TrimEnd((byte)0).ToArray();
    }

    public byte[] Format()
    {
        var bytes = new byte[SlotGeometry.TextBytes];
        var lines = Slots.Select(slot => slot.Value.Write(bytes) == SlotError.None
            ? $"{Comment}slot {slot.Key} {Convert.ToBase64String(bytes.AsSpan().TrimEnd((byte)0))}\n" : "");
        byte[] body = [.. TextOf(Group), (byte)'\n', .. Encoding.UTF8.GetBytes(string.Concat(lines))];
        return [.. body, .. Encoding.UTF8.GetBytes($"{ChecksumLine}{Checksum(body)}\n")];
    }

    /// <summary>
    /// The slots of the disks that still consist of the same volumes. After a snapshot, an archived slot would give the disk's name to
    /// its earlier content; after an extend, it would truncate a raw disk.
    /// </summary>
    public Dictionary<string, VolumeSlot> SlotsValidIn(VolumeGroup current)
    {
        var chains = ChainsOf(current);
        return Slots.Where(one => chains[one.Value.Image].SequenceEqual(Chains[one.Value.Image]) && LiveMark.Of(one.Value) is null
            && (one.Value.Format == VolumeFormat.Cow || current.Find(one.Key)?.SizeBytes == Group.Find(one.Key)?.SizeBytes)).ToDictionary();
    }

    static ILookup<Guid?, string> ChainsOf(VolumeGroup group) => group.LogicalVolumes.OrderBy(lv => lv.Name, StringComparer.Ordinal)
        .Select(lv => (lv.Uuid, Tags: VolumeTags.Parse(lv.Tags, out _))).ToLookup(lv => lv.Tags.Image, lv => $"{lv.Uuid} {lv.Tags.Parent}");

    static string Checksum(ReadOnlySpan<byte> bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes));
}
