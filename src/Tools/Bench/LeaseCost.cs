namespace OvirtSpm.Tools.Bench;

/// <summary>The I/O cost of each lease operation. Acquire and release are uncontended.</summary>
public sealed record LeaseCost(IoCost Renewal, IoCost Acquire, IoCost Release);
