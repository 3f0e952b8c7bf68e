namespace OvirtSpm.Storage.Block.Commands;

/// <summary>What <c>spm host setup --json</c> prints.</summary>
/// <param name="Written">The file was changed; false when this only shows how it would be.</param>
/// <param name="Removed">Lines that go from the file.</param>
/// <param name="Added">Lines that it gets.</param>
/// <param name="Notes">What else is to be known; when there is nothing to do, why.</param>
sealed record HostSetupReply(string File, bool Written, IReadOnlyList<string> Removed, IReadOnlyList<string> Added, IReadOnlyList<string> Notes);
