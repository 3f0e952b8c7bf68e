namespace OvirtSpm.Storage.Local;

enum VolumeContent
{
    /// <summary>A guest's disk.</summary>
    Disk,

    /// <summary>The root file system of a container.</summary>
    Tree,
}

/// <summary>What is kept of a volume beside its content. Stored: a name keeps its meaning for ever, and new ones may be absent.</summary>
/// <param name="SizeBytes">Of a disk: what its guest sees. Of a tree: the most that it may hold; 0 for no limit.</param>
sealed record VolumeNotes(Guid Uuid, VolumeContent Content, long SizeBytes)
{
    public string Name => Uuid.ToString();

    /// <summary>The name for people, as they typed it.</summary>
    public string? Alias { get; init; }

    /// <summary>All that is said of it, where that is more than an alias.</summary>
    public string? Description { get; init; }

    public DateTimeOffset Created { get; init; }

    /// <summary>The template or volume that it was made from; <see cref="Guid.Empty"/>: none.</summary>
    public Guid Origin { get; init; }

    /// <summary>Nobody writes it any more.</summary>
    public bool IsTemplate { get; init; }

    /// <summary>Of a template that lives elsewhere: where.</summary>
    public TemplateOrigin? From { get; init; }

    /// <summary>All of its space was taken when it was made.</summary>
    public bool IsWhole { get; init; }

    /// <summary>Of a tree: what it held when it was made; nobody counts it afterwards.</summary>
    public long ContentBytes { get; init; }

    /// <summary>Each activation begins with its template as that is then.</summary>
    public bool Resets { get; init; }

    /// <summary>What it has not itself it reads from <see cref="Origin"/>, which may not be on this host.</summary>
    public bool IsLinked { get; init; }

    /// <summary>Of a linked volume: what tells the content of its template from another one at the same address.</summary>
    public string? Edition { get; init; }
}

/// <param name="Uri">As it was given, with passwords.</param>
/// <param name="Format">Declared, never guessed: <c>raw</c>, <c>qcow2</c>, <c>vpc</c>, <c>vmdk</c> or <c>tree</c>.</param>
sealed record TemplateOrigin(string Uri, string Format, bool AllowDevices = false);
