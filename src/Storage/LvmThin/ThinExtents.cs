using System.Globalization;
using System.Xml;
using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.Storage.Local.Kernel;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>Which blocks a thin volume has, and where in the pool they lie: two volumes with the same one have the same content there.</summary>
sealed class ThinExtents(ThinStore store, ThinGroup group)
{
    /// <summary>The kernel keeps one state of a pool's metadata for readers at a time.</summary>
    static readonly SemaphoreSlim alone = new(1);

    string Map => LvmDeviceName.Of(group.Group.Name, group.Pool.Name);

    /// <param name="since">Null: a reader has nothing yet.</param>
    public async Task<IReadOnlyList<ChangedRun>> CompareAsync(ThinVolume volume, ThinVolume? since, long sizeBytes)
    {
        var chunk = store.Pool.StateOf(group)?.ChunkBytes ?? throw Refusal.Unavailable($"the pool of {store.Place} is not active.");
        await alone.WaitAsync();
        try
        {
            // One that was killed here has left it: it holds blocks that nobody uses any more.
            await HostTool.AskAsync("dmsetup", "dmsetup", "message", $"{Map}-tpool", "0", "release_metadata_snap");
            await HostTool.RunAsync("dmsetup", "dmsetup", "message", $"{Map}-tpool", "0", "reserve_metadata_snap");
            try
            {
                return FileExtents.Compare(await ReadAsync(volume, chunk), since is { IsThin: true, Notes.IsLinked: false } ? await ReadAsync(since, chunk) : null, sizeBytes);
            }
            finally
            {
                await HostTool.RunAsync("dmsetup", "dmsetup", "message", $"{Map}-tpool", "0", "release_metadata_snap");
            }
        }
        finally
        {
            alone.Release();
        }
    }

    async Task<IReadOnlyList<FileExtents.Extent>> ReadAsync(ThinVolume volume, long chunkBytes)
    {
        // "254:3 7": the pool, and the number that it has for the volume.
        var id = store.Kernel.StatusOf(group.MapOf(volume.Logical)) is var (_, table, _) && table.Split(' ') is [_, var number, ..] ? number
            : throw Refusal.Unavailable($"{store.NameOf(volume)} is not active: run 'lvchange -ay {store.NameOf(volume)}'.");
        return Parse(await HostTool.RunAsync("thin-provisioning-tools", "thin_dump", "-m", "--dev-id", id, $"/dev/mapper/{Map}_tmeta"), chunkBytes);
    }

    /// <param name="dump">
    /// What thin_dump prints: <c>single_mapping origin_block= data_block= time=</c>, <c>range_mapping origin_begin= data_begin= length= time=</c>, in blocks.
    /// </param>
    public static IReadOnlyList<FileExtents.Extent> Parse(string dump, long chunkBytes)
    {
        var found = new List<FileExtents.Extent>();
        using var reader = XmlReader.Create(new StringReader(dump), new XmlReaderSettings { DtdProcessing = DtdProcessing.Prohibit });
        long Of(string attribute) => long.Parse(reader.GetAttribute(attribute)!, NumberStyles.None, CultureInfo.InvariantCulture) * chunkBytes;
        while (reader.Read())
        {
            if (reader.Name == "single_mapping")
            {
                found.Add(new FileExtents.Extent(Of("origin_block"), chunkBytes, Of("data_block"), IsUnwritten: false, IsShared: false));
            }
            else if (reader.Name == "range_mapping")
            {
                found.Add(new FileExtents.Extent(Of("origin_begin"), Of("length"), Of("data_begin"), IsUnwritten: false, IsShared: false));
            }
        }
        return found;
    }
}
