namespace OvirtSpm.Storage.Local.Templates;

/// <summary>Port: opens templates that are stored outside the domain.</summary>
interface ITemplateSources
{
    /// <summary>Validates an address and format without contacting the source.</summary>
    /// <returns>The normalized form, for storing.</returns>
    /// <exception cref="Refusal">The scheme is missing or unknown, or does not support the format.</exception>
    TemplateOrigin Check(TemplateOrigin given);

    /// <summary>The address without passwords, for display.</summary>
    string Shown(string uri);

    /// <exception cref="Refusal">
    /// The source is unreachable, or does not have the declared format. The message contains no passwords.
    /// </exception>
    Task<ITemplateSource> OpenAsync(TemplateOrigin origin, CancellationToken stop);
}

/// <summary>An open template source.</summary>
interface ITemplateSource : IAsyncDisposable
{
    /// <summary>The disk size, rounded up to 4 KiB; 0 for a tree.</summary>
    long SizeBytes { get; }

    /// <summary>Copies the whole template durably, leaving holes where a disk contains zeros.</summary>
    /// <param name="path">A file or block device of <see cref="SizeBytes"/> that reads as zeros, or an empty directory.</param>
    /// <exception cref="Refusal">
    /// The source is truncated or invalid, or has changed meanwhile. The caller must remove the partial copy.
    /// </exception>
    Task FillAsync(string path, IProgress<double> progress, CancellationToken stop);

    /// <summary>Random access, for linked volumes; null if the source can only be copied as a whole.</summary>
    ITemplatePieces? Pieces => null;
}

/// <summary>Random read access to a template's disk.</summary>
interface ITemplatePieces
{
    /// <summary>The disk size, rounded up to 4 KiB.</summary>
    long SizeBytes { get; }

    /// <summary>A version string for detecting a changed source. For some sources it is only the size; null if none is available.</summary>
    string? Edition { get; }

    /// <summary>Reads a range within <see cref="SizeBytes"/>. The padding after the disk's exact end reads as zeros.</summary>
    /// <exception cref="Refusal">The source cannot be read, or has changed since it was opened.</exception>
    Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop);

    /// <summary>Maps the disk's data and zeros, as ordered runs that cover the disk up to its exact end.</summary>
    /// <exception cref="Refusal">The source cannot be read.</exception>
    Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop);
}
