namespace OvirtSpm.Storage.Files;

/// <summary>Deletes a volume: one rename into the staging directory commits the deletion (F1), and the files are then removed.</summary>
/// <remarks>The image directory is kept if it contains other files.</remarks>
sealed class FileRemoval(FileTerm term, FileWork work)
{
    /// <summary>
    /// The order of removal. Removing the metadata file commits the deletion. The data file goes last, because recovery finds the remains
    /// by it.
    /// </summary>
    static readonly string[] suffixes = [VolumeText.Suffix, FileCatalogue.LeaseSuffix, ""];

    /// <param name="wipe">Zero the data before freeing its space.</param>
    public async Task<DeleteVolumeReply> DeleteAsync(VolumeInfo volume, RequestId? id = null, bool wipe = false, IProgress<double>? progress = null)
    {
        if (work.ChildrenOf(volume) is [var child, ..])
        {
            throw Refusal.Conflict($"volume {volume.Name} is the parent of {child.Name}; delete that one first.");
        }
        if (volume.Has(VolumeProblemKind.SharedSlot))
        {
            throw Refusal.Conflict(
                $"cannot delete volume {volume.Name}: {string.Join("; ", volume.Problems.Select(problem => problem.Text))}.");
        }
        await using var hold = await work.HoldAsync([volume]);
        var operation = await term.BeginAsync(wipe ? OperationKind.RemoveWiped : OperationKind.Remove, id, volume.Uuid);
        OperationOutcome? outcome = OperationOutcome.Undone;
        try
        {
            var draft = wipe ? term.WipedDraft(volume.Uuid) : term.Draft();
            await TakeAwayAsync(term.Volumes.File(volume.Uuid) ?? throw Refusal.NotFound($"volume {volume.Name} was deleted meanwhile."), draft);
            // The deletion is committed. If anything below fails, recovery finishes it.
            outcome = null;
            if (wipe)
            {
                await FileWiping.RunAsync(term, $"{draft}/{volume.Name}", progress);
                await term.Share.RemoveAsync(draft);
            }
            else
            {
                term.InBackground(() => term.Share.RemoveAsync(draft));
            }
            outcome = await TidyParentAsync(volume) ? OperationOutcome.Done : null;
            return new DeleteVolumeReply(volume.Name, volume.AllocatedBytes, 0, Alias: volume.Alias);
        }
        finally
        {
            if (outcome == OperationOutcome.Done || (outcome is not null && term.Fence.MayWrite()))
            {
                work.End(operation, outcome.Value);
            }
            work.Leave(operation);
        }
    }

    /// <returns>False if the parent's update is left to recovery; the volume is deleted regardless.</returns>
    async Task<bool> TidyParentAsync(VolumeInfo volume)
    {
        try
        {
            await new ImageLabels(work).ChildLeftAsync(volume.Parent);
            if (term.Volumes.File(volume.Parent) is { Info.Slot.Role: VolumeRole.Leaf } top)
            {
                await work.Protection.LiftAsync(top);
            }
            return true;
        }
        catch (Exception later) when (later is IOException or Refusal)
        {
            return false;
        }
    }

    /// <summary>Recovers an interrupted deletion: completes it if the metadata file is gone, and otherwise keeps the volume.</summary>
    public async Task<OperationOutcome> ResumeAsync(JournalRecord.Begun operation)
    {
        if (term.Volumes.File(operation.Volume) is { HasText: true })
        {
            return OperationOutcome.Undone;
        }
        var (draft, isWiped) = (term.WipedDraft(operation.Volume), operation.Kind == OperationKind.RemoveWiped);
        if (term.Volumes.File(operation.Volume) is { } rest)
        {
            await TakeAwayAsync(rest, draft);
        }
        if (isWiped)
        {
            await FileWiping.RunAsync(term, $"{draft}/{operation.Volume}", null);
        }
        await term.Share.RemoveAsync(draft);
        return OperationOutcome.Done;
    }

    public async Task TakeAwayAsync(FileVolume file, string draft)
    {
        var what = $"volume {file.Info.Name} was not deleted";
        using var alone = await term.LockFoldersAsync();
        // Remove the links in other directories first; the volume exists until it leaves its own.
        foreach (var folder in file.Folders.Reverse())
        {
            await TakeFromAsync(folder, file, folder == file.Folders[0] ? draft : term.Draft(), what);
        }
    }

    /// <summary>Removes all volumes of a disk with one rename, so that no part of a moved chain can stay behind.</summary>
    public async Task TakeAwayTogetherAsync(IReadOnlyList<VolumeInfo> chain, string draft)
    {
        var files = FilesOf(chain);
        if (files is [var only])
        {
            await TakeAwayAsync(only, draft);
            return;
        }
        var folder = files[0].Folders[0];
        using var alone = await term.LockFoldersAsync();
        await RequireOwnFolderAsync(chain);
        await term.MoveAsync($"{DomainFiles.Images}/{folder}", draft, $"volume {chain[0].Name} was not moved");
        files.ForEach(file => term.Volumes.Remove(file.Uuid, folder, isFolderGone: true));
    }

    /// <summary>A chain of several volumes is removed by renaming its folder, which must therefore contain nothing else.</summary>
    public async Task RequireOwnFolderAsync(IReadOnlyList<VolumeInfo> chain)
    {
        if (FilesOf(chain) is not [var top, _, ..] files)
        {
            return;
        }
        var folder = top.Folders[0];
        var what = $"volume {chain[0].Name} was not moved: {DomainFiles.Images}/{folder}";
        // The links to a template go with the folder, unless they are its only files.
        var others = term.Volumes.In(folder).Where(other => !chain.Any(volume => volume.Uuid == other.Uuid))
            .ToLookup(other => other.Uuid == chain[^1].Parent && other.Folders[0] != folder);
        if (others[false].FirstOrDefault(other => work.ChildrenOf(other.Info) is []) is { Info: var neighbour })
        {
            throw Refusal.Conflict($"{what} also contains the disk '{neighbour.Alias ?? neighbour.Name}'. Delete whichever of the two "
                + "you no longer need with 'spm disk delete', or use 'spm disk clone' instead.");
        }
        var known = files.Concat(others[true]).SelectMany(file => suffixes.Select(suffix => file.Info.Name + suffix)).ToHashSet();
        var stray = (await term.Share.ListAsync($"{DomainFiles.Images}/{folder}") ?? []).FirstOrDefault(one => !known.Contains(one.Name));
        if (others[false].Any() || files.Exists(file => file.Folders is not [var own] || own != folder))
        {
            throw Refusal.Conflict($"{what} shares volumes with another folder. Use 'spm disk clone' instead.");
        }
        if (stray is not null)
        {
            throw Refusal.Conflict($"{what} contains {stray.Name}, which belongs to no volume. Move that elsewhere first.");
        }
    }

    List<FileVolume> FilesOf(IReadOnlyList<VolumeInfo> chain) =>
        [.. chain.Select(one => term.Volumes.File(one.Uuid) ?? throw Refusal.NotFound($"volume {one.Name} was deleted meanwhile."))];

    async Task TakeFromAsync(string folder, FileVolume file, string draft, string what)
    {
        var entries = await term.Share.ListAsync($"{DomainFiles.Images}/{folder}") ?? [];
        var others = term.Volumes.In(folder).Where(other => other.Uuid != file.Uuid).ToList();
        var known = others.Append(file).SelectMany(volume => suffixes.Select(suffix => volume.Info.Name + suffix)).ToHashSet();
        // The whole directory can go if it otherwise contains only links to templates.
        var isFolderGone = folder == file.Folders[0] && others.All(other => other.Folders[0] != folder) && entries.All(entry => entry.Kind == EntryKind.File && known.Contains(entry.Name));
        if (isFolderGone && await term.Share.StatAsync(draft) is null)
        {
            await term.MoveAsync($"{DomainFiles.Images}/{folder}", draft, what);
        }
        else
        {
            // F4: only a wipe needs a new directory. Otherwise each file replaces the one before it, and the data file comes last.
            var isWiped = draft == term.WipedDraft(file.Uuid);
            if (isWiped)
            {
                await term.Reserve.CreateFolderAsync(draft, isEssential: false);
            }
            // Leave a directory with a volume's name alone: ovirt-spm did not create it.
            var names = suffixes.Select(suffix => file.Info.Name + suffix).Where(name => entries.Any(entry => entry.Name == name && entry.Kind != EntryKind.Folder)).ToList();
            foreach (var name in names)
            {
                try
                {
                    await term.MoveAsync($"{DomainFiles.Images}/{folder}/{name}", isWiped ? $"{draft}/{name}" : draft, what);
                }
                catch (Refusal refused) when (name != names[0])
                {
                    // The first rename has deleted the volume, so the cached table is stale. The next term rereads it and removes the rest.
                    throw term.EndAsUnknown(what, new IOException(refused.Message, refused));
                }
            }
            if (isFolderGone)
            {
                await term.MoveAsync($"{DomainFiles.Images}/{folder}", $"{draft}/rest", what);
            }
        }
        if (folder == file.Folders[0])
        {
            term.Volumes.Remove(file.Uuid, folder, isFolderGone);
        }
    }
}
