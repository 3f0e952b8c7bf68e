using System.Collections.Immutable;
using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Formats.SpmVolume;

/// <summary>A host that is or may be using a volume.</summary>
public readonly record struct SlotUser(int Host, SlotUse Use)
{
    /// <summary>The hosts to fence in order to free a volume. None if a map is unreadable, because fencing does not repair it.</summary>
    public static IEnumerable<int> Fenceable(IReadOnlyList<SlotUser> users) =>
        users.Any(user => user.Use == SlotUse.Unreadable) ? [] : users.Select(user => user.Host);
}

/// <summary>The activation maps of all host ids, from one read of the region.</summary>
public sealed class ActivationTable
{
    private readonly ImmutableArray<HostActivations> _hosts;

    /// <summary>The raw bytes of each host's map, to detect changes.</summary>
    private readonly ImmutableArray<byte[]> _sectors;

    private ActivationTable(ImmutableArray<HostActivations> hosts, ImmutableArray<byte[]> sectors) => (_hosts, _sectors) = (hosts, sectors);

    /// <param name="maps">
    /// The map region, at least <see cref="SpmLayout.ActivationMapBytes"/> long. Pass unreadable sectors as zeros.
    /// </param>
    /// <param name="last">An earlier table of the same pool: what did not change is not parsed again.</param>
    public static ActivationTable Read(SpmLayout layout, Guid pool, ReadOnlySpan<byte> maps, ActivationTable? last = null)
    {
        var bytes = layout.MapParts * layout.SectorSize;
        var hosts = ImmutableArray.CreateBuilder<HostActivations>(SpmLayout.Hosts);
        var kept = ImmutableArray.CreateBuilder<byte[]>(SpmLayout.Hosts);
        for (var host = 1; host <= SpmLayout.Hosts; host++)
        {
            var sectors = maps.Slice((host - 1) * bytes, bytes);
            var isSame = last is not null && sectors.SequenceEqual(last._sectors[host - 1]);
            hosts.Add(isSame ? last!.Of(host) : HostActivations.Read(layout, pool, host, sectors));
            kept.Add(isSame ? last!._sectors[host - 1] : sectors.ToArray());
        }

        return new(hosts.MoveToImmutable(), kept.MoveToImmutable());
    }

    /// <summary>R40: the table without the entries of fenced boots. Do not pass the result to <see cref="Read"/>.</summary>
    public ActivationTable Without(IEnumerable<FencedBoot> fenced) => new(
        fenced.Aggregate(_hosts, (hosts, boot) => hosts.SetItem(boot.Host - 1, hosts[boot.Host - 1].Without(boot.Boot))), _sectors);

    private HostActivations[] Busy => field ??= [.. _hosts.Where(host => !host.IsIdle)];

    public HostActivations Of(int host) => _hosts[host - 1];

    /// <summary>The maps that have an invalid sector.</summary>
    public IEnumerable<HostActivations> Unreadable => _hosts.Where(host => !host.IsReadable);

    /// <summary>The slots that a readable map lists.</summary>
    public IEnumerable<int> ListedSlots => Busy.SelectMany(host => host.Active()).Select(entry => entry.Slot);

    /// <summary>Whether a host has a volume active for writing, or may have.</summary>
    public bool HasWriters => Unreadable.Any() || Busy.Any(host => host.Active().Any(entry => entry.Mode == ActivationMode.ReadWrite));

    /// <summary>Every host that uses the slot, or whose map is not readable there.</summary>
    /// <remarks>
    /// R10, R11: a volume's extents may be freed only if it has no users in maps that were read after its removal mark became durable.
    /// An earlier activation then appears here, and a later one sees the mark.
    /// </remarks>
    public IReadOnlyList<SlotUser> UsersOf(int slot) =>
        [.. Busy.Select(host => new SlotUser(host.Host, host.UseOf(slot))).Where(user => user.Use != SlotUse.Inactive)];

    /// <summary>R10: the other hosts that write to the volume, or may; an activation for writing that finds one backs off.</summary>
    public IReadOnlyList<SlotUser> OtherWriters(int slot, int self) =>
        [.. UsersOf(slot).Where(user => user.Host != self && user.Use is SlotUse.ReadWrite or SlotUse.Working or SlotUse.Unreadable)];
}
