namespace OvirtSpm.Formats.Sizes;

/// <summary>The next size and write threshold of a thin volume.</summary>
/// <param name="TargetBytes">The absolute size for the LV, in whole extents. It equals the current size if the volume cannot grow.</param>
/// <param name="ThresholdBytes">Where QEMU's write threshold goes once the LV has that size; null at the maximum, where no event is wanted.</param>
public readonly record struct GrowthStep(long TargetBytes, long? ThresholdBytes);
