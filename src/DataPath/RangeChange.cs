namespace OvirtSpm.DataPath;

/// <summary>What a request does to a range of a volume, piece by piece.</summary>
/// <param name="Data">Of a write.</param>
internal readonly record struct RangeChange(RangeChange.Verb Does, long OffsetBytes, long LengthBytes, ReadOnlyMemory<byte> Data = default)
{
    public enum Verb
    {
        Write,
        WriteDurable,
        Zero,
        ZeroPunch,
        Discard,
    }

    /// <param name="doneBytes">Of the range, before this piece.</param>
    public ValueTask Begin(VolumeSegment piece, long doneBytes) => Does switch
    {
        Verb.Write => piece.Device.WriteAsync(piece.DeviceOffsetBytes, Data.Slice((int)doneBytes, (int)piece.LengthBytes)),
        Verb.WriteDurable => piece.Device.WriteDurableAsync(piece.DeviceOffsetBytes, Data.Slice((int)doneBytes, (int)piece.LengthBytes)),
        Verb.Discard => piece.Device.DiscardAsync(piece.DeviceOffsetBytes, piece.LengthBytes),
        _ => piece.Device.ZeroAsync(piece.DeviceOffsetBytes, piece.LengthBytes, mayPunch: Does == Verb.ZeroPunch),
    };

    /// <summary>For a fence, which asks and issues in one.</summary>
    public static Func<ValueTask> Beginning(RangeChange change, VolumeSegment piece, long doneBytes) => () => change.Begin(piece, doneBytes);
}
