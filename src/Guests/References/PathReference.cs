namespace OvirtSpm.Guests.References;

/// <summary>A disk that is named by a permanent path, or by the paths or sockets of its volumes.</summary>
sealed record PathReference : DiskReference
{
    /// <param name="above">The number of external snapshot images above the pool's volumes.</param>
    /// <param name="layers">What the element's layers in the pool name, the uppermost first.</param>
    public PathReference(DomainDisk element, int above, IReadOnlyList<LayerName> layers) : base(element)
    {
        Layers = layers;
        FileName = Path.GetFileName(element.Layers[above].Path);
        IsCovered = above > 0;
        FollowsDisk = SourceLabel.FollowsDisk(element);
        RecordedDisk = Branch ?? DriveEntry.DiskOf(element);
        IsOfRegisteredGuest = DriveEntry.IsOfRegisteredGuest(element);
    }

    public IReadOnlyList<LayerName> Layers { get; init; }

    /// <summary>The last part of the path of the uppermost layer in the pool.</summary>
    public string FileName { get; }

    /// <summary>An external snapshot is above the pool's volumes.</summary>
    public bool IsCovered { get; }

    /// <summary>The element is a read-only NBD export that stands for the current content of its volume's disk.</summary>
    public bool FollowsDisk { get; }

    /// <summary>The id of the disk that the element was written for, if a label or the domain's metadata records it.</summary>
    public Guid? RecordedDisk { get; }

    /// <inheritdoc cref="DriveEntry.IsOfRegisteredGuest"/>
    public bool IsOfRegisteredGuest { get; }

    /// <summary>The UUID that the uppermost layer names.</summary>
    public Guid Named => Layers[0].Id;

    /// <summary>Reads an NBD element that may have the sockets of any storage domain.</summary>
    /// <returns>Null unless all its layers are sockets of volumes, and it stands for a disk rather than a snapshot.</returns>
    public static PathReference? BehindAnySockets(DomainDisk element)
    {
        var sockets = element.Layers.Where(layer => layer.Type == "network");
        List<LayerName> layers = [.. sockets.Select(layer => DiskPaths.VolumeAt(layer.Path)).OfType<LayerName>()];
        if (layers is [] || layers.Count < element.Layers.Count)
        {
            return null;
        }
        var reference = new PathReference(element, above: 0, layers);
        var standsForDisk = !reference.ReadOnly || reference.RecordedDisk is not null;
        return standsForDisk ? reference : null;
    }

    /// <summary>Reads the uppermost layer of an element that may have a path of any storage domain.</summary>
    /// <returns>Null for any other path. The name of an external snapshot starts like its disk's, but does not end with the UUID.</returns>
    public static PathReference? InAnyDomain(DomainDisk element)
    {
        if (element.Layers is not [var top, ..] || DiskPaths.NameAtEnd(top.Path) is not { } name)
        {
            return null;
        }
        return new PathReference(element, above: 0, [name]);
    }

    public PathReference WithoutBacking() => this with { Layers = [Layers[0]] };

    public bool Names(Guid id) => Layers.Any(layer => layer.Id == id);
}
