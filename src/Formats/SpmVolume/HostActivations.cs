using System.Collections.Immutable;
using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Formats.SpmVolume;

/// <summary>One sector of a host's map, or the reason why it is invalid.</summary>
/// <param name="Sector">Null unless <paramref name="Error"/> is None.</param>
public sealed record MapPart(ActivationSector? Sector, RecordError Error);

/// <summary>The activation map of one host id.</summary>
public sealed class HostActivations
{
    private readonly SpmLayout _layout;
    private readonly Guid _pool;
    private readonly ImmutableArray<MapPart> _parts;

    private HostActivations(SpmLayout layout, Guid pool, int host, ImmutableArray<MapPart> parts)
    {
        (_layout, _pool, Host, _parts) = (layout, pool, host, parts);
    }

    public int Host { get; }

    public IReadOnlyList<MapPart> Parts => _parts;

    /// <summary>Whether all parts are valid.</summary>
    public bool IsReadable => _parts.All(part => part.Sector is not null);

    /// <summary>Whether all parts are valid and list no volume.</summary>
    public bool IsIdle => _parts.All(part => part.Sector is { IsIdle: true });

    /// <param name="sectors">The host's consecutive sectors. Pass an unreadable sector as zeros.</param>
    public static HostActivations Read(SpmLayout layout, Guid pool, int host, ReadOnlySpan<byte> sectors)
    {
        var parts = ImmutableArray.CreateBuilder<MapPart>(layout.MapParts);
        for (var part = 0; part < layout.MapParts; part++)
        {
            var error = ActivationSector.TryParse(sectors.Slice(part * layout.SectorSize, layout.SectorSize), pool, host, part, out var sector);
            parts.Add(new MapPart(sector, error));
        }

        return new(layout, pool, host, parts.MoveToImmutable());
    }

    /// <summary>Where to read this host's sectors, and how many bytes.</summary>
    public static Region Place(SpmLayout layout, int host) => new(layout.MapOffsetBytes(host, 0), layout.MapParts * layout.SectorSize);

    /// <summary>R11: all slots of an invalid part are <see cref="SlotUse.Unreadable"/>.</summary>
    public SlotUse UseOf(int slot)
    {
        if (!SlotGeometry.IsSlot(slot))
        {
            throw new ArgumentOutOfRangeException(nameof(slot), slot, $"slots are {SlotGeometry.FirstSlot} to {SlotGeometry.LastSlot}");
        }

        return _parts[PartOf(slot)].Sector is { } sector ? (SlotUse)sector.ModeOf(slot) : SlotUse.Unreadable;
    }

    /// <summary>
    /// R11: whether this machine marked the slot active in this boot. Also true for an invalid part, which might have such an entry.
    /// </summary>
    public bool IsOwn(int slot, MapOwner self) =>
        UseOf(slot) is not SlotUse.Inactive && (_parts[PartOf(slot)].Sector is not { } sector || sector.Owner == self);

    /// <summary>The entries of the valid parts, in slot order.</summary>
    public IEnumerable<(int Slot, ActivationMode Mode)> Active() => _parts.SelectMany(part => part.Sector?.Active() ?? []);

    /// <summary>R11: the other machines, and other boots of this one, that have entries in this map.</summary>
    public IEnumerable<MapOwner> ForeignOwners(MapOwner self) =>
        _parts.Where(part => part.Sector is { IsIdle: false }).Select(part => part.Sector!.Owner).Where(owner => owner != self).Distinct();

    /// <summary>R40: the map as if this boot had cleared its entries.</summary>
    public HostActivations Without(Guid boot) => new(_layout, _pool, Host, [.. _parts.Select(part =>
        part.Sector is { } sector && sector.Owner.BootId == boot ? part with { Sector = sector.Cleared(sector.Owner, 0) } : part)]);

    /// <summary>Computes the sector write that sets a slot to <paramref name="mode"/>. This instance is unchanged.</summary>
    /// <param name="self">This machine and boot.</param>
    /// <param name="generation">The generation of our host id.</param>
    public MapChange Set(int slot, ActivationMode mode, MapOwner self, ulong generation)
    {
        var use = UseOf(slot);
        var part = _parts[PartOf(slot)];
        if (part.Sector is not { } sector)
        {
            return new MapChange.Unreadable(part.Error);
        }

        // R11: entries belong to (machine, boot). A cloned or renamed machine that took over this host id must not clear them by writing its own.
        if (!sector.IsIdle && sector.Owner != self)
        {
            return new MapChange.HeldByOther(sector.Owner);
        }

        return use == (SlotUse)mode ? new MapChange.Unchanged() : Replace(sector.With(slot, mode, self, generation));
    }

    /// <summary>Computes the sector write that removes all entries of one part.</summary>
    /// <remarks>
    /// R11: the caller must ensure that none of the volumes is in use: this machine has rebooted or checked that they have no tables, or
    /// the host is confirmed dead. An unreadable part is reinitialized.
    /// </remarks>
    public MapChange.Write Clear(int part, MapOwner self, ulong generation)
    {
        var sector = _parts[part].Sector ?? ActivationSector.Unused(_layout.SectorSize, _pool, Host, part);
        return Replace(sector.Cleared(self, generation));
    }

    private MapChange.Write Replace(ActivationSector sector)
    {
        var bytes = new byte[_layout.SectorSize];
        sector.Format(bytes);
        var next = new HostActivations(_layout, _pool, Host, _parts.SetItem(sector.Part, new MapPart(sector, RecordError.None)));
        return new MapChange.Write(new SectorWrite(_layout.MapOffsetBytes(Host, sector.Part), bytes), next);
    }

    private int PartOf(int slot) => ActivationSector.PartOf(slot, _layout.SectorSize);
}
