namespace OvirtSpm.Linux;

internal enum DeviceVerb
{
    Read,
    Write,
    WriteDurable,
    Flush,
    Zero,
    ZeroPunch,
    Discard,
    Copy,
}

/// <summary>One I/O request. It holds a reference to its buffer until the I/O completes.</summary>
/// <param name="inline">Run continuations on the completing thread; see <see cref="DirectBlockDevice.OpenLane"/>.</param>
internal sealed class DeviceRequest(DeviceVerb verb, long offsetBytes, long lengthBytes, AlignedBuffer? buffer, int bufferOffset, bool inline)
{
    // By default, continuations run on the thread pool so that they cannot hold up the lane.
    readonly TaskCompletionSource done = new(inline ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously);

    public DeviceVerb Verb { get; } = verb;

    public long OffsetBytes { get; } = offsetBytes;

    public long LengthBytes { get; } = lengthBytes;

    public AlignedBuffer? Buffer { get; } = buffer;

    public int BufferOffset { get; } = bufferOffset;

    /// <summary>For a copy: the blocking call, which returns an errno.</summary>
    public Func<int>? Copy { get; init; }

    public long Address => Buffer!.Address + BufferOffset;

    public bool Changes => Verb is not (DeviceVerb.Read or DeviceVerb.Flush);

    public Task Done => done.Task;

    public void Complete(Exception? failure)
    {
        if (failure is null)
        {
            done.SetResult();
        }
        else
        {
            done.SetException(failure);
        }
    }
}
