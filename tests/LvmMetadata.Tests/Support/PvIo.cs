namespace LvmMetadata.Tests.Support;

public enum PvIoKind
{
    Read,
    Write,
    Flush,
    ForcedWrite,
}

public sealed record PvIo(PvIoKind Kind, long Offset, int Length, byte[] Data);
