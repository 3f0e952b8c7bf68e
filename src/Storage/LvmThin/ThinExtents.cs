using System.Globalization;
using System.Xml;
using OvirtSpm.Coordination;
using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.Storage.Local.Kernel;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>
/// Reads the block mappings of thin volumes. Two volumes that map an offset to the same pool block have the same data there.
/// </summary>
sealed class ThinExtents(ThinStore store, ThinGroup group)
{
    /// <summary>The kernel allows only one metadata snapshot per pool at a time.</summary>
    static readonly SemaphoreSlim gate = new(1);

    string Map => LvmDeviceName.Of(group.Group.Name, group.Pool.Name);

    /// <param name="since">The earlier snapshot to compare with; null to report all data.</param>
    public async Task<IReadOnlyList<ChangedRun>> CompareAsync(ThinVolume volume, ThinVolume? since, long sizeBytes)
    {
        var chunk = store.Pool.StateOf(group)?.ChunkBytes ?? throw Refusal.Unavailable($"the pool of {store.Place} is not active.");
        using var turn = await gate.EnterAsync();
        // First release any metadata snapshot that a killed process has left.
        await HostTool.CaptureAsync("dmsetup", "dmsetup", "message", $"{Map}-tpool", "0", "release_metadata_snap");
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

    async Task<IReadOnlyList<FileExtents.Extent>> ReadAsync(ThinVolume volume, long chunkBytes)
    {
        // The table looks like "254:3 7": the pool device and the volume's thin device id.
        var id = store.Kernel.StatusOf(group.MapOf(volume.Logical)) is var (_, table, _) && table.Split(' ') is [_, var number, ..] ? number
            : throw Refusal.Unavailable($"{store.NameOf(volume)} is not active: run 'lvchange -ay {Shell.Word(store.NameOf(volume))}'.");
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
