namespace OvirtSpm.Storage.Local;

enum VolumeContent
{
    /// <summary>A guest's disk.</summary>
    Disk,

    /// <summary>The root file system of a container.</summary>
    Tree,
}

/// <summary>A volume's metadata. It is stored on disk, so property names must keep their meaning, and new ones must be optional.</summary>
/// <param name="SizeBytes">A disk's virtual size. For a tree, the quota in addition to its initial contents; 0 for no limit.</param>
sealed record VolumeNotes(Guid Uuid, VolumeContent Content, long SizeBytes)
{
    public string Name => Uuid.ToString();

    /// <summary>The name that the user gave the volume.</summary>
    public string? Alias { get; init; }

    /// <summary>The full description; null if there is only an alias.</summary>
    public string? Description { get; init; }

    public DateTimeOffset Created { get; init; }

    /// <summary>The template or volume that this volume was created from; <see cref="Guid.Empty"/> for none.</summary>
    public Guid Origin { get; init; }

    /// <summary>The volume is a read-only template.</summary>
    public bool IsTemplate { get; init; }

    /// <summary>The volume is the content that a restore has replaced. The over-commit limit counts only its allocation.</summary>
    public bool IsRetired { get; init; }

    /// <summary>The source of a template that is fetched from outside the domain.</summary>
    public TemplateOrigin? From { get; init; }

    /// <summary>The volume is preallocated.</summary>
    public bool IsWhole { get; init; }

    /// <summary>A tree's disk usage when it became a template, which derived volumes inherit. It is not updated.</summary>
    public long ContentBytes { get; init; }

    /// <summary>Each activation resets the volume to the newest version of its template.</summary>
    public bool Resets { get; init; }

    /// <summary>Unwritten blocks are read from the template <see cref="Origin"/>, which need not have been fetched.</summary>
    public bool IsLinked { get; init; }

    /// <summary>The version of the template that a linked volume was created from, for detecting a changed source.</summary>
    public string? Edition { get; init; }
}

/// <param name="Uri">The source's URL, including any password.</param>
/// <param name="Format">
/// The declared format, which is never probed: <c>raw</c>, <c>qcow2</c>, <c>vpc</c>, <c>vmdk</c> or <c>tree</c>.
/// </param>
sealed record TemplateOrigin(string Uri, string Format, bool AllowDevices = false);
