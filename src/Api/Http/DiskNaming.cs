namespace OvirtSpm.Api.Http;

/// <summary>Finds the names behind the UUIDs in a request, for its event. A change may delete the volume, so this comes first.</summary>
sealed class DiskNaming(Dictionary<string, string> names)
{
    static readonly TimeSpan Limit = TimeSpan.FromSeconds(2);

    /// <param name="references">Those that are no UUID cost nothing.</param>
    public static async Task<DiskNaming> ReadAsync(IStoragePool pool, params IEnumerable<string?> references)
    {
        var uuids = references.OfType<string>().Where(one => Guid.TryParseExact(one, "D", out _)).Distinct().ToList();
        var aliases = await Task.WhenAll(uuids.Select(uuid => AliasOfAsync(pool, uuid)));
        return new(uuids.Zip(aliases).Where(one => one.Second is not null).ToDictionary(one => one.First, one => one.Second!));
    }

    /// <summary>The disk and the snapshot that a user's request changes.</summary>
    public static Task<DiskNaming> ReadAsync(IStoragePool pool, IPoolRequest request) => request switch
    {
        VolumeChange.Revert asked => ReadAsync(pool, asked.Volume, asked.Snapshot),
        VolumeChange.Pull asked => ReadAsync(pool, asked.Volume, asked.Snapshot),
        VolumeChange.DeleteSnapshot asked => ReadAsync(pool, asked.Volume, asked.Snapshot),
        VolumeChange asked => ReadAsync(pool, asked.Volume),
        DeleteVolumeRequest asked => ReadAsync(pool, asked.Volume),
        ExtendVolumeRequest { HostId: null } asked => ReadAsync(pool, asked.Volume),
        _ => ReadAsync(pool),
    };

    public string Apply(string description) =>
        names.Aggregate(description, (text, name) => text.Replace($"'{name.Key}'", $"'{name.Value}'", StringComparison.Ordinal));

    static async Task<string?> AliasOfAsync(IStoragePool pool, string uuid)
    {
        try
        {
            return (await pool.AskAsync(new GetVolumeRequest(uuid)).WaitAsync(Limit)).Alias;
        }
        catch (Exception unread) when (Defects.IsExpected(unread))
        {
            // The request itself reports the cause.
            return null;
        }
    }
}
