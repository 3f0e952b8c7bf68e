namespace OvirtSpm.LvmMetadata.Text;

/// <summary>A syntax error in a configuration text.</summary>
internal sealed record ConfigError(int OffsetBytes, int Line, string Reason)
{
    public override string ToString() => $"line {Line} (byte {OffsetBytes}): {Reason}";
}
