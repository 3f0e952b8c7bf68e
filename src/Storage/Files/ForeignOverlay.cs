namespace OvirtSpm.Storage.Files;

/// <summary>Finds an <see cref="ExternalSnapshot"/> of a volume in a directory.</summary>
static class ForeignOverlay
{
    /// <exception cref="Refusal">The volume has an external snapshot.</exception>
    public static async Task RefuseAsync(FileStorage storage, FileVolume file)
    {
        if (await FaultAsync(storage, file) is { } fault)
        {
            throw Refusal.Conflict($"volume {file.Info.Name} cannot be used: {fault}.");
        }
    }

    /// <returns>A description of the problem and its remedy; null if there is no overlay or the volume is not a leaf.</returns>
    public static async Task<string?> FaultAsync(FileStorage storage, FileVolume file)
    {
        if (file.Info.Slot is not { Role: VolumeRole.Leaf })
        {
            return null;
        }
        var folder = $"{DomainFiles.Images}/{file.Folders[0]}";
        foreach (var entry in (await storage.Share.ListAsync(folder) ?? []).Where(IsForeign))
        {
            if (await IsAboveAsync(storage, $"{folder}/{entry.Name}", file.Info.Name))
            {
                return ExternalSnapshot.Fault($"{storage.Share.Path}/{folder}/{entry.Name}")
                    + ". 'spm snapshot create' takes snapshots inside the pool";
            }
        }
        return null;
    }

    static bool IsForeign(ImageEntry entry) => entry.Kind == EntryKind.File && !FileCatalogue.IsText(entry)
        && !FileCatalogue.IsUuid(entry.Name) && !entry.Name.EndsWith(FileCatalogue.LeaseSuffix, StringComparison.Ordinal);

    static async Task<bool> IsAboveAsync(FileStorage storage, string path, string name)
    {
        try
        {
            using var open = storage.Share.OpenFile(path, readOnly: true, storage.Description.BlockSize, 0);
            return open.Data.SizeBytes > 0 && await ExternalSnapshot.IsAboveAsync(
                new VolumeImage(new SegmentTable([new VolumeSegment(open.Data, 0, open.Data.SizeBytes)], 0, 0)), name);
        }
        catch (IOException)
        {
            // The file may have been removed meanwhile.
            return false;
        }
    }
}
