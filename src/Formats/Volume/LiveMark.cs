using System.Globalization;
using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Formats.Volume;

/// <summary>What is being done to a marked volume. Its name in lower case stands on the storage.</summary>
public enum LiveKind
{
    /// <summary>Of a later version: nobody here ends it.</summary>
    Unknown,

    /// <summary>The new top of a snapshot. The text is the snapshot's name.</summary>
    Overlay,

    /// <summary>It is written into its parent. The text is the parent's former capacity; empty if the parent was half merged before.</summary>
    Commit,

    /// <summary>Its parent is written into it. The text is that parent's uuid.</summary>
    Pull,

    /// <summary>Its slot has the new size, its image perhaps not. The text is the former capacity.</summary>
    Resize,

    /// <summary>It is copied to another pool. See <see cref="LiveMark.WithSnapshots"/>.</summary>
    Departure,

    /// <summary>It is the copy of another pool's disk.</summary>
    Arrival,

    /// <summary>The new top of a disk that goes back to a snapshot. The text is the uuid of the former top.</summary>
    Revert,

    /// <summary>Deleted as soon as nobody uses it.</summary>
    Spare,
}

/// <summary>G1: a volume is part of an operation that has not ended. One line of its slot: <c>SPM_LIVE=KIND HOST OPERATION TEXT</c>.</summary>
/// <param name="Host">Whose verdict counts; 0 where the SPM does all of it.</param>
/// <param name="Operation">Random; 16 hexadecimal digits.</param>
public sealed record LiveMark(LiveKind Kind, int Host, ulong Operation, string Text = "")
{
    /// <summary>The text of a departure or an arrival whose snapshots are deleted if the volume is.</summary>
    public const string WithSnapshots = "chain";

    private const string Key = "SPM_LIVE";

    /// <summary>As 'spm task' knows the operation.</summary>
    public string Task => TaskOf(Host, Operation);

    public static string TaskOf(int host, ulong operation) => $"{host}-{operation:x16}";

    public static bool TryParseTask(string? task, out int host, out ulong operation)
    {
        (host, operation) = (0, 0);
        return task?.Split('-') is [var first, { Length: 16 } second]
            && int.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out host) && host <= SpmLayout.Hosts
            && ulong.TryParse(second, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out operation);
    }

    public static LiveMark? Of(VolumeSlot? slot) => slot?.Other(Key)?.Split(' ', 4) switch
    {
        null => null,
        [var word, var host, var number, .. var text] when TryParseTask($"{host}-{number}", out var id, out var operation) =>
            new LiveMark(Enum.GetValues<LiveKind>().FirstOrDefault(kind => Word(kind) == word), id, operation, string.Concat(text)),
        _ => new LiveMark(LiveKind.Unknown, 0, 0),
    };

    public static VolumeSlot Without(VolumeSlot slot) => slot.WithOther(Key, null);

    public VolumeSlot On(VolumeSlot slot) => slot.WithOther(Key, $"{Word(Kind)} {Host} {Operation:x16} {Text}".TrimEnd());

    private static string Word(LiveKind kind) => kind.ToString().ToLowerInvariant();
}
