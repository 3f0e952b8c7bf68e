namespace OvirtSpm.Storage.Files;

/// <summary>Deletes a volume: one rename into the workshop takes it away (F1), then its files go.</summary>
/// <remarks>Files of others in the same folder stay, and the folder with them.</remarks>
sealed class FileRemoval(FileTerm term, FileWork work)
{
    /// <summary>The text first: with it the volume is gone. The disk last: what is left has it, and is found by it.</summary>
    static readonly string[] suffixes = [VolumeText.Suffix, FileCatalogue.LeaseSuffix, ""];

    /// <param name="wipe">Overwrite it with zeros before its space is free.</param>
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
        await SpaceReserve.AdjustAsync(term.Share);
        await using var hold = await work.HoldAsync([volume]);
        var operation = await term.BeginAsync(wipe ? OperationKind.RemoveWiped : OperationKind.Remove, id, volume.Uuid);
        OperationOutcome? outcome = OperationOutcome.Undone;
        try
        {
            var draft = wipe ? term.WipedDraft(volume.Uuid) : term.Draft();
            await TakeAwayAsync(term.Volumes.File(volume.Uuid) ?? throw Refusal.NotFound($"volume {volume.Name} was deleted meanwhile."), draft);
            // It is nobody's by now, and what stops here is the recovery's.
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

    /// <returns>False: the recovery does it, and the volume is gone all the same.</returns>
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

    /// <summary>Ends what a former SPM began: once the text was gone, the volume was.</summary>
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
        using var alone = await term.AloneInFoldersAsync();
        // Its own folder is the last one: until then the volume is there.
        foreach (var folder in file.Folders.Reverse())
        {
            await TakeFromAsync(folder, file, folder == file.Folders[0] ? draft : term.Draft(), what);
        }
    }

    /// <summary>All volumes of a disk by one rename: of a chain that leaves, no part may stay.</summary>
    public async Task TakeAwayTogetherAsync(IReadOnlyList<VolumeInfo> chain, string draft)
    {
        var files = chain.Select(volume => term.Volumes.File(volume.Uuid) ?? throw Refusal.NotFound($"volume {volume.Name} was deleted meanwhile.")).ToList();
        if (files is [var only])
        {
            await TakeAwayAsync(only, draft);
            return;
        }
        var (folder, what) = (files[0].Folders[0], $"volume {chain[0].Name} was not moved");
        using var alone = await term.AloneInFoldersAsync();
        // The links to a template go with the folder, unless they are its only files.
        var linked = term.Volumes.In(folder).Where(other => other.Uuid == chain[^1].Parent && other.Folders[0] != folder);
        var known = files.Concat(linked).SelectMany(file => suffixes.Select(suffix => file.Info.Name + suffix)).ToHashSet();
        var others = (await term.Share.ListAsync($"{DomainFiles.Images}/{folder}") ?? []).Where(entry => !known.Contains(entry.Name)).ToList();
        if (others.Count > 0 || files.Exists(file => file.Folders is not [var own] || own != folder))
        {
            throw Refusal.Conflict($"{what}: {DomainFiles.Images}/{folder} contains more than this "
                + $"disk{(others.Count > 0 ? $": {others[0].Name}" : "")}. Move that elsewhere first; 'spm domain gc' lists unused files.");
        }
        await term.MoveAsync($"{DomainFiles.Images}/{folder}", draft, what);
        files.ForEach(file => term.Volumes.Remove(file.Uuid, folder, isFolderGone: true));
    }

    async Task TakeFromAsync(string folder, FileVolume file, string draft, string what)
    {
        var entries = await term.Share.ListAsync($"{DomainFiles.Images}/{folder}") ?? [];
        var others = term.Volumes.In(folder).Where(other => other.Uuid != file.Uuid).ToList();
        var known = others.Append(file).SelectMany(volume => suffixes.Select(suffix => volume.Info.Name + suffix)).ToHashSet();
        // With its links to templates, whose own folders are elsewhere.
        var isFolderGone = folder == file.Folders[0] && others.All(other => other.Folders[0] != folder) && entries.All(entry => entry.Kind == EntryKind.File && known.Contains(entry.Name));
        if (isFolderGone && await term.Share.LookAsync(draft) is null)
        {
            await term.MoveAsync($"{DomainFiles.Images}/{folder}", draft, what);
        }
        else
        {
            await term.Share.MakeFolderAsync(draft);
            // A folder in a volume's place is somebody's, and not ours to remove.
            var names = suffixes.Select(suffix => file.Info.Name + suffix).Where(name => entries.Any(entry => entry.Name == name && entry.Kind != EntryKind.Folder)).ToList();
            foreach (var name in names)
            {
                try
                {
                    await term.MoveAsync($"{DomainFiles.Images}/{folder}/{name}", $"{draft}/{name}", what);
                }
                catch (Refusal refused) when (name != names[0])
                {
                    // Without its text it is gone, whatever is known here: the next term reads that, and removes the rest.
                    throw term.Unsure(what, new IOException(refused.Message, refused));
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
