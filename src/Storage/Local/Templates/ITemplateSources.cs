namespace OvirtSpm.Storage.Local.Templates;

/// <summary>Port: reaches templates that live elsewhere.</summary>
interface ITemplateSources
{
    /// <summary>Looks at what was typed, and asks nobody.</summary>
    /// <returns>As it is kept.</returns>
    /// <exception cref="Refusal">No scheme, an unknown one, or a format that does not go with it.</exception>
    TemplateOrigin Check(TemplateOrigin given);

    /// <summary>For people: without passwords.</summary>
    string Shown(string uri);

    /// <exception cref="Refusal">It cannot be reached, or is not what was declared. The message names the address, without passwords.</exception>
    Task<ITemplateSource> OpenAsync(TemplateOrigin origin, CancellationToken stop);
}

/// <summary>One template that is reached now.</summary>
interface ITemplateSource : IAsyncDisposable
{
    /// <summary>Of the disk, whole blocks of 4 KiB; 0 for a tree.</summary>
    long SizeBytes { get; }

    /// <summary>Writes all of it, with holes where it reads as zeros, and makes it durable.</summary>
    /// <param name="path">A file or block device of <see cref="SizeBytes"/> that reads as zeros, or an empty directory.</param>
    /// <exception cref="Refusal">It ended early, changed meanwhile, or may not be used; what was written is the caller's to remove.</exception>
    Task FillAsync(string path, IProgress<double> progress, CancellationToken stop);

    /// <summary>For volumes that are used before all of it is here; null where it only comes as a whole.</summary>
    ITemplatePieces? Pieces => null;
}

/// <summary>A template's disk, from any place at any time.</summary>
interface ITemplatePieces
{
    /// <summary>Whole blocks of 4 KiB.</summary>
    long SizeBytes { get; }

    /// <summary>Tells this content from a later one at the same address; null where nothing does.</summary>
    string? Edition { get; }

    /// <summary>Inside <see cref="SizeBytes"/>; what lies behind the disk's own end reads as zeros.</summary>
    /// <exception cref="Refusal">It cannot be read, or was changed since it was opened.</exception>
    Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop);

    /// <summary>Where it has data, in order and without gaps up to the disk's own end.</summary>
    /// <exception cref="Refusal">It cannot be read.</exception>
    Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop);
}
