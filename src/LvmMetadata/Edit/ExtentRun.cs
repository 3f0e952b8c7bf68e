namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>Consecutive extents of one physical volume.</summary>
public readonly record struct ExtentRun(int PvIndex, long Start, long Length)
{
    public long End => Start + Length;

    public override string ToString() => $"extents {Start} to {End - 1} of pv{PvIndex}";
}
