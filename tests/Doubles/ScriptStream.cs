namespace OvirtSpm.Tests.Doubles;

/// <summary>A peer that sends prepared bytes, ignores the replies, and then disconnects.</summary>
sealed class ScriptStream(byte[] input) : MemoryStream(input)
{
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) => default;

    public override void Write(byte[] buffer, int offset, int count)
    {
    }
}
