namespace OvirtSpm.Tools.Bench;

/// <summary>One run of an operation, and one of its peer.</summary>
/// <param name="Hash">The cost of the file's SHA-256, for a backup or a restore.</param>
sealed record TransferPair(string Operation, TransferCost Ours, TransferCost Convert, TransferCost? Hash)
{
    public double PeerSeconds => Convert.Seconds + (Hash?.Seconds ?? 0);

    public double PeerCpuSeconds => Convert.CpuSeconds + (Hash?.CpuSeconds ?? 0);
}
