using OvirtSpm.DataPath.Disks;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Seeds;

/// <summary>Finds a guest's cloud-init seed among its small disks, in the pool or in files of this host.</summary>
sealed class SeedSearch(WorkflowContext context)
{
    /// <summary>By volume.</summary>
    readonly Dictionary<string, byte[]> images = [];

    /// <param name="writable">The writable drives, each with the volume that has its content.</param>
    public async Task<CloudSeed?> FindAsync(
        DomainXml definition, IReadOnlyList<(string Target, PlacedDisk Disk, VolumeReply Volume)> writable, PoolDisks pool)
    {
        foreach (var drive in definition.Disks.Where(drive => drive.ReadOnly))
        {
            if (await ReadMediumAsync(drive, pool) is { } image && SeedImage.TryRead(image, NameOf(drive)) is { } seed)
            {
                return seed;
            }
        }
        // The first disk has the operating system.
        foreach (var (target, disk, volume) in writable.Skip(1))
        {
            if (await ReadAsync(disk.Domain.Url, volume) is { } image && SeedImage.TryRead(image, $"{target} ({disk.Name})") is { } seed)
            {
                return seed;
            }
        }
        return null;
    }

    /// <returns>Such as <c>sda (seed)</c>.</returns>
    public static string NameOf(DomainDisk drive)
    {
        var disk = ImageReference.Of(drive);
        return $"{drive.Target} ({(disk is null ? drive.Layers[0].Path : disk.Alias ?? $"{disk.Id}")})";
    }

    async Task<byte[]?> ReadMediumAsync(DomainDisk drive, PoolDisks pool)
    {
        if (ImageReference.Of(drive) is { } reference)
        {
            var id = $"{reference.Id}";
            if (pool.WithId(id) is [var disk, ..])
            {
                return await ReadAsync(disk.Domain.Url, disk.Top);
            }
            var owner = pool.All.FirstOrDefault(one => one.Summary.Snapshots.Any(snapshot => snapshot.Volume == id));
            return owner is null ? null : await ReadAsync(owner.Domain.Url, owner.Neighbors.First(volume => volume.Volume == id));
        }
        if (drive.Layers is not [{ Type: "file", Path: var path }, ..] || new FileInfo(path) is not { Exists: true, Length: > 0 })
        {
            return null;
        }
        await using var file = File.OpenRead(path);
        var image = new byte[Math.Min(file.Length, DefinitionStep.Peek.MostBytes)];
        await file.ReadExactlyAsync(image, context.Stop);
        return image;
    }

    async Task<byte[]?> ReadAsync(string url, VolumeReply volume)
    {
        if (images.TryGetValue(volume.Volume, out var known))
        {
            return known;
        }
        if (volume.VirtualSizeBytes > SeedImage.LargestBytes)
        {
            return null;
        }
        await using var node = context.Connect(url);
        return images[volume.Volume] = (await node.StepAsync(new DefinitionStep.Peek("", [volume.Volume]))).Data ?? [];
    }
}
