namespace OvirtSpm.Monitor.Watermark;

/// <summary>The inputs of a growth policy.</summary>
/// <param name="HighestWrittenBytes">
/// The end of the highest write seen. If the target does not cover it, the policy is applied again after the extend.
/// </param>
/// <param name="BytesPerSecond">Measured growth of the highest write, 0 when unknown.</param>
/// <param name="ExtendLatency">Slowest of the recent extends, zero when unknown.</param>
/// <param name="SustainedBytesPerSecond">See <see cref="SustainedGrowth"/>.</param>
public readonly record struct GrowthInput(
    long AllocatedBytes, long MaximumBytes, long HighestWrittenBytes, double BytesPerSecond, TimeSpan ExtendLatency,
    double SustainedBytesPerSecond = 0, long? NominalBytes = null);

/// <summary>A growth policy's result for the current allocation.</summary>
/// <param name="TargetBytes">Absolute size to ask for once the threshold is passed; the allocation itself when it cannot grow.</param>
/// <param name="ThresholdBytes">
/// A write that ends beyond this offset triggers an extend. Null at the maximum size, where the event would fire repeatedly to no purpose.
/// </param>
/// <param name="GrowsAlone">The volume has no allocated end, as with a file, so any write can run out of space.</param>
public readonly record struct GrowthDecision(long TargetBytes, long? ThresholdBytes, bool GrowsAlone = false);

/// <summary>How far and how early a volume grows. Pure: same input, same decision.</summary>
public delegate GrowthDecision GrowthRule(GrowthInput input);
