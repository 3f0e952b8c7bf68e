namespace OvirtSpm.Storage.Block.Commands;

/// <summary>What <c>spm host setup --json</c> prints.</summary>
/// <param name="Written">The file was changed; false for a preview, or if no change is needed.</param>
/// <param name="Removed">The lines to remove from the file.</param>
/// <param name="Added">The lines to add to the file.</param>
/// <param name="Notes">Further notes for the operator, or the reason why no change is needed.</param>
sealed record HostSetupReply(
    string File, bool Written, IReadOnlyList<string> Removed, IReadOnlyList<string> Added, IReadOnlyList<string> Notes)
{
    public bool Changed => Written;
}
