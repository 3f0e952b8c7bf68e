namespace OvirtSpm.Formats.Qcow2;

/// <summary>
/// Reads an image within a budget. As in QEMU, reads beyond the end return zeros, since a file's last cluster may be partial.
/// </summary>
internal sealed class Qcow2Source(IImageArea area)
{
    private const long FreeBytes = 64 << 20;

    public long SizeBytes => area.SizeBytes;

    /// <summary>
    /// The most bytes to read. Valid metadata is smaller than its image, but tables that are referenced repeatedly could take forever.
    /// </summary>
    public long BudgetBytes { get; set; } = FreeBytes + area.SizeBytes;

    public int Reads { get; private set; }

    public long BytesRead { get; private set; }

    /// <exception cref="Qcow2Refused">The budget is used up.</exception>
    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        var inside = (int)Math.Clamp(SizeBytes - offsetBytes, 0, buffer.Length);
        buffer.Span[inside..].Clear();
        if (inside == 0)
        {
            return;
        }
        Reads++;
        BytesRead += inside;
        if (BytesRead > BudgetBytes)
        {
            throw new Qcow2Refused(
                Qcow2Fault.TooMuchMetadata, $"more than {BudgetBytes} bytes of tables would have to be read for an image of {SizeBytes} bytes: entries point to the same tables many times");
        }
        await area.ReadAsync(offsetBytes, buffer[..inside]);
    }
}
