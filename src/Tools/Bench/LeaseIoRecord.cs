namespace OvirtSpm.Tools.Bench;

/// <summary>One I/O request issued to the storage.</summary>
readonly record struct LeaseIoRecord(bool IsWrite, long OffsetBytes, long LengthBytes);
