using Microsoft.Extensions.Logging;

namespace OvirtSpm.Storage.Block.Activation.Mapped.Tail;

/// <summary>The settings and dependencies of a <see cref="TailedVolume"/>.</summary>
/// <param name="HoldLimit">R31: how long a request may wait for space.</param>
/// <param name="Growth">Requests an extend while a write is held.</param>
internal sealed record TailOptions(TimeSpan HoldLimit, IGrowthRequests Growth, ExportMetrics? Metrics, ILogger Log)
{
    /// <summary>The delay before an extend request is retried after <see cref="GrowthAnswer.Later"/>.</summary>
    public TimeSpan RetryDelay { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <inheritdoc cref="ActiveVolume.NominalBytes"/>
    public Func<long>? NominalBytes { get; init; }
}
