namespace OvirtSpm.SpmNode.Cli;

/// <summary>Reads the names of volumes for a list that must also work while the storage does not respond.</summary>
static class NameLookup
{
    static readonly TimeSpan Limit = TimeSpan.FromSeconds(3);

    /// <summary>Reads the names only if one of the messages has a volume's UUID.</summary>
    public static Task<VolumeNames> ForAsync(IStoragePool node, IEnumerable<string> messages) =>
        messages.Any(VolumeNames.MentionsVolume) ? ReadAsync(node) : Task.FromResult(VolumeNames.None);

    /// <returns>No names if the volumes cannot be listed in time.</returns>
    public static async Task<VolumeNames> ReadAsync(IStoragePool node)
    {
        try
        {
            return new VolumeNames(await node.AskAsync(ListVolumesRequest.WithoutSizes).WaitAsync(Limit));
        }
        catch (Exception unread) when (Defects.IsExpected(unread))
        {
            return VolumeNames.None;
        }
    }
}
