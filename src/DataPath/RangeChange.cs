namespace OvirtSpm.DataPath;

/// <summary>A write, zeroing or discard of a volume range, which is issued one segment at a time.</summary>
/// <param name="Data">The payload of a write; empty otherwise.</param>
internal readonly record struct RangeChange(
    RangeChange.Operation Kind, long OffsetBytes, long LengthBytes, ReadOnlyMemory<byte> Data = default)
{
    public enum Operation
    {
        Write,
        WriteDurable,
        Zero,
        ZeroPunch,
        Discard,
    }

    /// <param name="doneBytes">The piece's offset within the range.</param>
    public ValueTask Begin(VolumeSegment piece, long doneBytes) => Kind switch
    {
        Operation.Write => piece.Device.WriteAsync(piece.DeviceOffsetBytes, Data.Slice((int)doneBytes, (int)piece.LengthBytes)),
        Operation.WriteDurable =>
            piece.Device.WriteDurableAsync(piece.DeviceOffsetBytes, Data.Slice((int)doneBytes, (int)piece.LengthBytes)),
        Operation.Discard => piece.Device.DiscardAsync(piece.DeviceOffsetBytes, piece.LengthBytes),
        _ => piece.Device.ZeroAsync(piece.DeviceOffsetBytes, piece.LengthBytes, mayPunch: Kind == Operation.ZeroPunch),
    };

    /// <summary>Wraps <see cref="Begin"/> in a delegate for a fence, which checks the deadline and issues the I/O in one step.</summary>
    public static Func<ValueTask> Beginning(RangeChange change, VolumeSegment piece, long doneBytes) => () => change.Begin(piece, doneBytes);
}
