using System.Collections.Immutable;

namespace OvirtSpm.Guests.Saves;

/// <summary>The last run of a guest on this host.</summary>
/// <param name="Disks">The content version of each disk when the run ended.</param>
sealed record SavedRun(string Id, ImmutableDictionary<Guid, string> Disks)
{
    /// <summary>The id that the domain had when it started, and keeps until <see cref="IsMarked"/>.</summary>
    public string? Inherited { get; init; }

    public bool IsMarked { get; init; }

    public bool HasEnded { get; init; }

    /// <summary>Each disk of the run was recorded under its id. Version 1.1.0 did that only for a disk without a branch.</summary>
    public bool HasDiskIds { get; init; }

    /// <summary>The entries of 1.1.0 that have not been compared with their disks yet.</summary>
    public EarlierSave? Earlier { get; init; }

    /// <summary>The disks' ids by their top volumes, which NBD elements name and which a revert or a merge deletes.</summary>
    public ImmutableDictionary<Guid, Guid> Tops { get; init; } = [];

    public Guid? DiskOfTop(Guid volume) => Tops.TryGetValue(volume, out var id) ? id : null;

    public SavedRun With(VolumeInfo source, DiskMap map, string content) => this with
    {
        Disks = Disks.SetItem(map.AddressOf(source), content),
        Tops = map.PartOf(source) == DiskPart.Top ? Tops.SetItem(source.Uuid, map.AddressOf(source)) : Tops.Remove(source.Uuid),
    };
}
