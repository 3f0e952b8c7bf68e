namespace OvirtSpm.Tools.Demo;

/// <summary>What a guest writes and when. Sizes are bytes.</summary>
/// <param name="TotalBytes">The amount to write, contiguously from offset 0; a multiple of <paramref name="RequestBytes"/>.</param>
/// <param name="PacedBytes">
/// Writes below this offset are spread evenly over <paramref name="PacedTime"/>; the rest run at full speed.
/// </param>
/// <param name="Depth">Requests in flight.</param>
/// <param name="HeadBytes">The amount written at full speed before the guest is watched. Pacing starts at this offset.</param>
sealed record WritePlan(long TotalBytes, long PacedBytes, TimeSpan PacedTime, int RequestBytes, int Depth, long HeadBytes = 0)
{
    public const int OneGibibyte = 1 << 30;

    /// <summary>Three quarters of a gibibyte spread over the given time, the last quarter unpaced.</summary>
    public static WritePlan Demo(TimeSpan pacedTime) => new(OneGibibyte, OneGibibyte / 4 * 3, pacedTime, 256 << 10, 8);

    /// <summary>How long after the beginning the request at this offset is due.</summary>
    public TimeSpan DueAt(long offset) =>
        offset < HeadBytes ? TimeSpan.Zero
        : offset >= PacedBytes ? PacedTime
        : PacedTime * ((double)(offset - HeadBytes) / (PacedBytes - HeadBytes));
}
