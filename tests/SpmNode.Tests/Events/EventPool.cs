using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Node.Events;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Events;

/// <summary>A pool in memory whose history is written by one SPM after the other.</summary>
sealed class EventPool(MemoryLun lun, PoolDomain domain)
{
    public static async Task<EventPool> CreateAsync()
    {
        var lun = await TestDomain.LunAsync();
        return new EventPool(lun, await PoolDomain.OpenAsync(lun));
    }

    public MemoryLun Lun => lun;

    public PoolDomain Domain => domain;

    public static IReadOnlyList<PoolEvent> Events(params string[] texts) => [.. texts.Select(text => PoolEvent.Of(EventKind.Operator, text))];

    public static bool IsHistory(PoolDomain domain, long offset) => offset >= domain.SpmOffset + SpmLayout.Events.OffsetBytes && offset < domain.SpmOffset + SpmLayout.Events.EndBytes;

    public EventStore Store(ulong epoch, Func<bool>? holds = null) => new(new EventArea(domain), TestDomain.Fence(epoch, holds));

    public TermHistory Lead(ulong epoch, Func<bool>? holds = null) => new(Store(epoch, holds));

    /// <summary>As any host reads it.</summary>
    public async Task<IEnumerable<string>> ReadAsync() => (await new EventView(new EventArea(domain)).ReadAsync()).Select(one => $"{one.Number} {one.Text}");
}
