namespace OvirtSpm.Guests.References;

/// <summary>R52: what a libvirt disk element says about the disk or snapshot that it stands for.</summary>
/// <remarks>
/// A definition on a host has a <see cref="PathReference"/>, and a registered definition has an <see cref="ImageReference"/>.
/// <see cref="DiskResolver"/> finds the volume for either.
/// </remarks>
abstract record DiskReference
{
    protected DiskReference(DomainDisk element)
    {
        Target = element.Target;
        IsCdrom = element.IsCdrom;
        ReadOnly = element.ReadOnly;
        Branch = SourceLabel.BranchOf(element);
        SnapshotTime = SourceLabel.TimeOf(element);
        LabeledName = SourceLabel.NameOf(element);
    }

    /// <inheritdoc cref="DomainDisk.Target"/>
    public string Target { get; }

    public bool IsCdrom { get; }

    public bool ReadOnly { get; }

    /// <summary>The id of the branch that the element was written for.</summary>
    public Guid? Branch { get; }

    /// <summary>When the snapshot was taken that the element was written for, in Unix time.</summary>
    public long? SnapshotTime { get; }

    /// <summary>The alias that the volume had then, followed by its label.</summary>
    public string? LabeledName { get; }

    /// <summary>False for an ordinary disk, and for every element that version 1.1.0 wrote.</summary>
    public bool HasLabel => SnapshotTime is not null || Branch is not null;
}
