using System.Globalization;
using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Formats.Volume;

/// <summary>The operation that a marked volume is part of. The lowercase member name is stored on disk.</summary>
public enum LiveKind
{
    /// <summary>A mark from a later release, or a malformed one. This release does not finish such an operation.</summary>
    Unknown,

    /// <summary>The new top of a snapshot. The text is the snapshot's name.</summary>
    Overlay,

    /// <summary>
    /// The volume is being merged into its parent. The text is the parent's former capacity, or empty if it was already half merged.
    /// </summary>
    Commit,

    /// <summary>The parent's data is being pulled into the volume. The text is the parent's UUID.</summary>
    Pull,

    /// <summary>The slot has the new size, but the image may not yet. The text is the former capacity.</summary>
    Resize,

    /// <summary>The volume is the source of a move to another pool. See <see cref="LiveMark.WithSnapshots"/>.</summary>
    Departure,

    /// <summary>The volume is the target of a move from another pool.</summary>
    Arrival,

    /// <summary>The new top of a disk that is being reverted to a snapshot. The text is the UUID of the former top.</summary>
    Revert,

    /// <summary>The volume is to be deleted once it is unused.</summary>
    Spare,
}

/// <summary>G1: marks a volume as part of an unfinished operation, with the slot line <c>SPM_LIVE=KIND HOST OPERATION TEXT</c>.</summary>
/// <param name="Host">The host that records the commit decision (G2); 0 if the SPM runs the whole operation.</param>
/// <param name="Operation">A random id, stored as 16 hexadecimal digits.</param>
public sealed record LiveMark(LiveKind Kind, int Host, ulong Operation, string Text = "")
{
    /// <summary>The text of a departure or arrival mark if deleting the volume must also delete its snapshots.</summary>
    public const string WithSnapshots = "chain";

    private const string Key = "SPM_LIVE";

    /// <summary>The operation's id in 'spm task'.</summary>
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
