namespace OvirtSpm.Guests.Attachments;

/// <summary>A libvirt disk element that refers to this pool.</summary>
/// <param name="Above">The number of external snapshot images above the pool's volumes.</param>
/// <param name="Names">What each layer names, from the uppermost pool volume down; null for a layer that is not in the pool.</param>
sealed record PoolDisk(DomainDisk Xml, int Above, IReadOnlyList<LayerName?> Names)
{
    public PathReference Reference { get; } = new(Xml, Above, [.. Names.OfType<LayerName>()]);

    public IEnumerable<DomainLayer> Layers => Xml.Layers.Skip(Above);

    public IEnumerable<Guid> Ids => Reference.Layers.Select(layer => layer.Id);

    /// <summary>The name of the uppermost permanent path among the layers, and its depth; null if there is none.</summary>
    public (string Name, int Depth)? PermanentLink
    {
        get
        {
            var depth = Names.ToList().FindIndex(name => name is { IsDisk: true });
            return depth < 0 ? null : (Path.GetFileName(Layers.ElementAt(depth).Path), depth);
        }
    }

    /// <returns>The volume that the element stands for now; null if its disk is gone.</returns>
    public VolumeInfo? TopIn(DiskMap disks) => DiskResolver.Resolve(Reference, disks).Volume;
}
