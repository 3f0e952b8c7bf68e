namespace OvirtSpm.Storage.LvmThin;

/// <summary>A logical volume that nobody sees yet.</summary>
sealed class ThinDraft : IVolumeDraft
{
    readonly ThinStore store;
    readonly string name;
    readonly VolumeNotes notes;
    readonly Action onEnded;
    readonly CancellationTokenSource ended = new();

    /// <summary>What is written into it may need more than the pool has, and a command has no node that looks after it.</summary>
    readonly Task tending;

    bool isPublished;

    /// <param name="onEnded">Told when nobody works on it any more.</param>
    public ThinDraft(ThinStore store, string name, VolumeNotes notes, Action onEnded)
    {
        (this.store, this.name, this.notes, this.onEnded) = (store, name, notes, onEnded);
        tending = store.Pool.TendAsync(ended.Token);
    }

    public string Path => store.PathOf(name);

    public async Task<StoredVolume> PublishAsync()
    {
        await EndTendingAsync();
        var group = await store.LookAsync();
        var what = $"volume {LocalDescription.Called(notes)} was not created";
        var before = group.Finished.FirstOrDefault(volume => volume.Notes.Uuid == notes.Uuid);
        if (before is not null && store.UserOf(group, before) is { } user)
        {
            throw Refusal.Conflict($"volume {LocalDescription.Called(notes)} was not changed: it is in use by {user}. Stop that first.");
        }
        var final = name.StartsWith(ThinNames.Draft, StringComparison.Ordinal) ? ThinNames.Of(group.Group.Name, notes, group.HasName) : name;
        await store.RenameAsync(name, final);
        // One commit, with which everybody sees it.
        await store.Lvm.RunAsync(what, "lvchange", [.. notes.IsTemplate ? (string[])["-pr"] : [], "--deltag", ThinTags.Unfinished, $"{group.Group.Name}/{final}"]);
        isPublished = true;
        if (before is not null)
        {
            // From here on only its name is left to be taken over; guests are configured with it.
            await store.Lvm.RunAsync($"the previous state of {LocalDescription.Called(notes)} was not removed",
                "lvremove", store.NameOf(before));
            await store.RenameAsync(final, before.Name);
        }
        return await store.PublishedAsync(notes);
    }

    public async Task<IReadOnlyList<ChangedRun>> RunsAsync(StoredVolume? since)
    {
        var group = await store.LookAsync();
        return group.All.First(volume => volume.Name == name) is { IsThin: true } mine
            ? await new ThinExtents(store, group).CompareAsync(mine, since is null ? null : group.Finished.FirstOrDefault(volume => volume.Notes.Uuid == since.Uuid), notes.SizeBytes)
            : [new ChangedRun(0, notes.SizeBytes, RunKind.Data)];
    }

    public async ValueTask DisposeAsync()
    {
        await EndTendingAsync();
        // Whatever else has this name is not ours: somebody may have been faster.
        bool IsThisDraft(ThinVolume volume) => volume.Name == name && !volume.IsFinished && volume.Notes.Uuid == notes.Uuid;
        if (!isPublished && (await store.LookAsync()).All.FirstOrDefault(IsThisDraft) is { } left)
        {
            // What still has it open ends with whoever filled it; 'domain gc' and the next owner remove it then.
            await store.Lvm.TryAsync("lvremove", store.NameOf(left));
        }
        onEnded();
        ended.Dispose();
    }

    async Task EndTendingAsync()
    {
        await ended.CancelAsync();
        await tending;
    }
}
