namespace OvirtSpm.Storage.Btrfs;

/// <summary>A subvolume that is being prepared and is not yet visible as a volume.</summary>
/// <param name="onDiscarded">Called after an unpublished draft has been deleted.</param>
sealed class BtrfsDraft(BtrfsStore store, string place, VolumeNotes notes, Action onDiscarded) : IVolumeDraft
{
    bool isPublished;

    public string Place => place;

    public string Path => $"{place}/{(notes.Content == VolumeContent.Tree ? BtrfsPlaces.TreeFolder : BtrfsPlaces.DiskFile)}";

    public Task<StoredVolume> PublishAsync() => Task.Run(() =>
    {
        var final = notes.Content == VolumeContent.Tree && notes.IsTemplate ? notes with { ContentBytes = TreeUsers.SizeOf(Path) } : notes;
        NotesText.Write($"{place}/{BtrfsPlaces.NotesFile}", final);
        var published = store.Publish(place, final);
        isPublished = true;
        return published;
    });

    public Task<IReadOnlyList<ChangedRun>> RunsAsync(StoredVolume? since) => Task.Run(() =>
        FileExtents.Compare(FileExtents.Read(Path), since is null ? null : FileExtents.Read(store.PathOf(since)), notes.SizeBytes));

    public async ValueTask DisposeAsync()
    {
        if (!isPublished)
        {
            await Task.Run(() => BtrfsTrash.Delete(place));
            onDiscarded();
        }
    }
}
