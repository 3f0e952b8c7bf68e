namespace OvirtSpm.Linux.Maps;

/// <summary>The requests that a map has accepted and not completed. Writes include zeroing and discards.</summary>
internal readonly record struct InFlight(long Reads, long Writes)
{
    public bool IsNone => Reads == 0 && Writes == 0;
}
