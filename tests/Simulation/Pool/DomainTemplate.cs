using System.Collections.Concurrent;
using OvirtSpm.Coordination;
using OvirtSpm.Simulation.Choices;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm;

namespace OvirtSpm.Simulation.Pool;

/// <summary>A new domain as every world of one kind begins with it: made once, never changed, shared by all seeds.</summary>
internal static class DomainTemplate
{
    public const long LunBytes = 32L << 30;
    private static readonly ConcurrentDictionary<(int, int, int, bool), Lazy<SparseBytes>> Made = [];

    public static SparseBytes Of(int sectorSize, PoolOptions options) =>
        Made.GetOrAdd((sectorSize, options.IoTimeoutSeconds, options.WatchdogTimeoutSeconds, options.IsQuick), _ => new Lazy<SparseBytes>(
            () => Make(sectorSize, options))).Value;

    private static SparseBytes Make(int sectorSize, PoolOptions options)
    {
        var choice = new SeededChoice(1);
        var bytes = new SparseBytes(LunBytes);
        var disk = new SimDisk(sectorSize, bytes, new SimScheduler(choice), choice);
        var creator = new DomainCreator(new FormatLun(disk), new FixedClock(), choice, "simulation");
        var domain = new DomainOptions(RandomIdentity.Guid(choice), "", options.IoTimeoutSeconds, options.WatchdogTimeoutSeconds);
        creator.CreateAsync(options.IsQuick ? domain with { IsQuickTakeover = true, MetadataAreaBytes = 256 << 10 } : domain)
            .GetAwaiter().GetResult();
        return bytes;
    }

    private sealed class FixedClock : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch;
    }
}
