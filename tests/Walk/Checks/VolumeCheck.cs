namespace OvirtSpm.Walk.Checks;

/// <summary>One name is one disk, each disk has the model's chain, and no other volume takes up space.</summary>
static class VolumeCheck
{
    public static void Run(List<Disk> disks, List<Volume> volumes)
    {
        var unexplained = volumes.Where(volume => !volume.IsFiller && !Resident.Owns(volume)).ToHashSet();
        foreach (var disk in disks)
        {
            var named = volumes.FindAll(volume => volume.Alias == disk.Name && !volume.IsArriving);
            // A template has a copy with the same UUID in each domain that needs it.
            Retry.Unless((disk.IsTemplate ? named.DistinctBy(volume => volume.Uuid) : named).Count() == 1,
                $"{named.Count} disks are named {disk.Name}: {string.Join(", ", named)}");
            var top = named.Find(volume => volume.Domain == disk.Domain) ?? throw new Retry($"{named[0]} should be in {disk.Domain}");
            var chain = top.Chain(volumes);
            var expected = disk.Snapshots.Select(snapshot => $"{disk.Name}@{snapshot.Name}").Append(disk.Name).Reverse()
                .Concat(disk.Template is { } template ? [template.Name] : []).ToList();
            Retry.Unless(chain.Select(volume => volume.Alias).SequenceEqual(expected) && chain.All(volume => volume.State == "ready"),
                $"the chain is {string.Join(", ", chain)} instead of {string.Join(", ", expected)}");
            Retry.Unless(top.Json.Number("virtualSizeBytes") == disk.Content.SizeBytes, $"{top} is not {disk.Content.SizeBytes} bytes");
            Retry.Unless(disk.IsTemplate || chain.Take(disk.Snapshots.Count + 1).All(volume =>
                volume.Json["activeOn"].Items().Count == (disk.IsRunning ? 1 : 0)),
                $"{top} has {(disk.IsRunning ? "a" : "no")} guest, and its chain is active on "
                + string.Join(", ", chain.Select(volume => $"[{string.Join(", ", volume.Json["activeOn"].Items())}]")));
            disk.Extended = disk.Extended?.Volume == top.Uuid && disk.Top?.Domain == top.Domain ? disk.Extended : null;
            Retry.Unless(top.AllocatedBytes >= (disk.Extended?.Bytes ?? 0), $"{top} has lost acknowledged extents");
            disk.Top = top;
            unexplained.ExceptWith([.. named, .. chain]);
            unexplained.RemoveWhere(volume => disk.HasAbandonedMove && volume.Image == top.Image && volume.IsArriving);
        }
        Retry.Unless(unexplained.Count == 0, $"volumes have leaked: {string.Join(", ", unexplained)}");
    }
}
