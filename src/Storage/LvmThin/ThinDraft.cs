namespace OvirtSpm.Storage.LvmThin;

/// <summary>A logical volume that is being prepared and is not yet visible as a volume.</summary>
sealed class ThinDraft : IVolumeDraft
{
    readonly ThinStore store;
    readonly string name;
    readonly VolumeNotes notes;
    readonly Action onEnded;
    readonly CancellationTokenSource ended = new();

    /// <summary>Grows the pool while the draft is written, because an offline command has no node that would do so.</summary>
    readonly Task tending;

    bool isPublished;

    /// <param name="onEnded">Called when the draft is disposed of.</param>
    public ThinDraft(ThinStore store, string name, VolumeNotes notes, Action onEnded)
    {
        (this.store, this.name, this.notes, this.onEnded) = (store, name, notes, onEnded);
        tending = store.Pool.TendAsync(ended.Token);
    }

    public string Path => store.PathOf(name);

    /// <remarks>An adopted pool may not zero new chunks, so the rest of a partly written chunk would show old data.</remarks>
    public async Task<bool> StartsBlankAsync() => notes.IsWhole || await Lvm.ReportAsync("lvs", "zero", Path) is ["zero"];

    public async Task<StoredVolume> PublishAsync()
    {
        await EndTendingAsync();
        var group = await store.ReadGroupAsync();
        var what = $"volume {LocalDescription.Called(notes)} was not created";
        var before = group.Finished.FirstOrDefault(volume => volume.Notes.Uuid == notes.Uuid);
        if (before is not null && store.UserOf(group, before) is { } user)
        {
            throw Refusal.Conflict($"volume {LocalDescription.Called(notes)} was not changed: it is in use by {user}. Stop that first.");
        }
        var final = name.StartsWith(ThinNames.Draft, StringComparison.Ordinal) ? ThinNames.Of(group.Group.Name, notes, group.HasName) : name;
        await store.RenameAsync(name, final);
        // This one commit publishes the volume.
        await store.Lvm.RunAsync(what, "lvchange", [.. notes.IsTemplate ? (string[])["-pr"] : [], "--deltag", ThinTags.Unfinished, $"{group.Group.Name}/{final}"]);
        isPublished = true;
        if (before is not null)
        {
            // Remove the replaced volume and take over its name, which guests' configurations refer to.
            await store.Lvm.RunAsync($"the previous state of {LocalDescription.Called(notes)} was not removed",
                "lvremove", store.NameOf(before));
            await store.RenameAsync(final, before.Name);
        }
        return await store.PublishedAsync(notes);
    }

    public async Task<IReadOnlyList<ChangedRun>> RunsAsync(StoredVolume? since)
    {
        var group = await store.ReadGroupAsync();
        return group.All.First(volume => volume.Name == name) is { IsThin: true } mine
            ? await new ThinExtents(store, group).CompareAsync(mine, since is null ? null : group.Finished.FirstOrDefault(volume => volume.Notes.Uuid == since.Uuid), notes.SizeBytes)
            : [new ChangedRun(0, notes.SizeBytes, RunKind.Data)];
    }

    public async ValueTask DisposeAsync()
    {
        await EndTendingAsync();
        // Check the UUID, too, because another program may have created an LV with this name first.
        bool IsThisDraft(ThinVolume volume) => volume.Name == name && !volume.IsFinished && volume.Notes.Uuid == notes.Uuid;
        if (!isPublished && (await store.ReadGroupAsync()).All.FirstOrDefault(IsThisDraft) is { } left)
        {
            // This fails if the draft is still open; 'domain gc' or the next owner then removes it.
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
