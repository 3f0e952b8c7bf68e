using System.Xml.Linq;

namespace OvirtSpm.Guests.References;

/// <summary>A disk of a registered definition, which is valid on every host. <see cref="RegisteredSource"/> has its spelling.</summary>
sealed record ImageReference : DiskReference
{
    ImageReference(DomainDisk element, Guid image) : base(element)
    {
        Image = image;
        Disk = RegisteredSource.DiskOf(element);
        Alias = RegisteredSource.AliasOf(element);
        SharesImage = RegisteredSource.IsMarkedAsBranch(element);
    }

    /// <summary>The image of a writable disk, or the address of a read-only disk or snapshot.</summary>
    public Guid Image { get; }

    /// <summary>The id of a writable disk that was created on another disk's snapshot.</summary>
    public Guid? Disk { get; }

    public string? Alias { get; }

    public bool SharesImage { get; }

    public Guid Id => Disk ?? Image;

    /// <summary>Version 1.1.0 identifies a disk that shares its image only by its alias.</summary>
    public bool IsBranchWithoutId => SharesImage && Disk is null;

    /// <returns>Null if the element names no disk of the pool in this form.</returns>
    public static ImageReference? Of(DomainDisk element) =>
        RegisteredSource.ImageOf(element.Element.Element("source")) is { } image ? new ImageReference(element, image) : null;

    /// <summary>The disk that a node has found.</summary>
    public static ImageReference Of(DiskSourceReply found) => Of(new DomainDisk(XElement.Parse(found.Portable)))!;

    /// <summary>Whether this is the disk with that image and id.</summary>
    /// <param name="id">Null from version 1.1.0.</param>
    public bool HasIdentity(string image, string? id)
    {
        if (id is null || IsBranchWithoutId)
        {
            return image == $"{Image}";
        }
        return id == $"{Id}";
    }
}
