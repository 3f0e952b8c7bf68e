namespace OvirtSpm.LvmMetadata.Store;

/// <summary>A text that was found by searching the ring of a damaged copy.</summary>
public sealed record RingText(string PvName, long OffsetBytes, string GroupName, uint Seqno);
