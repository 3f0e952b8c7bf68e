using System.Collections.Concurrent;
using OvirtSpm.Coordination;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>Creates draft logical volumes.</summary>
sealed class ThinCreation(ThinStore store)
{
    /// <summary>The LV names of the running creations, so that concurrent ones with the same alias get different names.</summary>
    readonly ConcurrentDictionary<string, Guid> pending = [];
    readonly SemaphoreSlim naming = new(1);

    public Task<ThinDraft> CreateAsync(VolumeNotes notes, IProgress<double> progress, CancellationToken stop) => notes.IsWhole
        ? DraftAsync(notes, isHidden: true, async (group, name, tags) =>
        {
            var what = $"volume {LocalDescription.Called(notes)} was not created";
            if (notes.SizeBytes > group.FreeBytes)
            {
                throw Refusal.NoSpace($"{what}: --preallocate needs {SizeText.Format(notes.SizeBytes)} of volume group {group.Group.Name}, "
                    + $"but the domain can use only {SizeText.Format(group.FreeBytes)} more. Omit it: "
                    + "a thin volume uses only the space that is written.");
            }
            await store.Lvm.RunAsync(what, "lvcreate", ["-Wn", "-Zn", "-L", $"{notes.SizeBytes}b", "-n", name, .. tags, group.Group.Name]);
            await PreallocatedVolumes.ZeroAsync(store.PathOf(name), notes.SizeBytes, progress, stop);
        })
        : DraftAsync(notes, isHidden: false, (group, name, tags) => store.Lvm.RunAsync(
            $"volume {LocalDescription.Called(notes)} was not created", "lvcreate", [notes.IsLinked ? "-ky" : "-kn", "-V", $"{notes.SizeBytes}b", "-T", PoolOf(group), "-n", name, .. tags]));

    public async Task<ThinDraft> SnapshotAsync(StoredVolume from, VolumeNotes notes)
    {
        var origin = (await store.ReadGroupAsync()).Finished.FirstOrDefault(one => one.Notes.Uuid == from.Uuid)
            ?? throw Refusal.NotFound($"volume {from.Name} was deleted meanwhile.");
        var what = $"cannot create a snapshot of {LocalDescription.Called(from.Notes)}";
        if (origin.Notes.IsLinked)
        {
            throw Refusal.Conflict($"{what}: it still reads from its template, which a snapshot cannot do. "
                + $"Make it independent first with 'spm volume collapse {Shell.Word(from.Name)}'.");
        }
        if (!origin.IsThin)
        {
            // A temporary snapshot for an export can be a classic LVM snapshot. Permanent ones are refused, as they slow the origin down.
            return notes is { IsWhole: true, IsTemplate: false } && notes.Uuid != from.Uuid
                ? await DraftAsync(notes, isHidden: true, async (group, name, tags) =>
                {
                    var changes = Math.Min(origin.Logical.SizeBytes, group.FreeBytes / group.Group.ExtentSizeBytes / 2 * group.Group.ExtentSizeBytes);
                    await store.Lvm.RunAsync(what, "lvcreate", ["-s", "-L", $"{Math.Max(changes, group.Group.ExtentSizeBytes)}b", "-n", name, .. tags, store.NameOf(origin)]);
                })
                : throw Refusal.Unsupported($"{what}: it is fully allocated (--preallocate) and cannot share blocks. "
                    + "'spm volume export' and 'spm volume import' create a copy that can.");
        }
        return await DraftAsync(notes with { IsWhole = false }, isHidden: false, what: what, make: async (group, name, tags) =>
        {
            await store.Lvm.RunAsync(what, "lvcreate", ["-s", "-kn", "-prw", "-n", name, .. tags, store.NameOf(origin)]);
            if (notes.SizeBytes > origin.Logical.SizeBytes)
            {
                await store.Lvm.RunAsync(what, "lvextend", "-L", $"{notes.SizeBytes}b", $"{group.Group.Name}/{name}");
            }
        });
    }

    /// <remarks>The lookup is by UUID, because a preallocated draft is renamed before it is published.</remarks>
    public bool IsCreating(Guid volume) => pending.Values.Contains(volume);

    static string PoolOf(ThinGroup group) => $"{group.Group.Name}/{group.Pool.Name}";

    /// <param name="isHidden">Use a temporary name until the volume is published.</param>
    /// <param name="what">The start of the error message if the pool is full.</param>
    async Task<ThinDraft> DraftAsync(
        VolumeNotes notes, bool isHidden, Func<ThinGroup, string, IEnumerable<string>, Task> make, string? what = null)
    {
        await store.Pool.ReadyAsync(what ?? $"volume {LocalDescription.Called(notes)} was not created");
        var (group, name) = await NameAsync(notes, isHidden);
        var turn = group.Finished.FirstOrDefault(volume => volume.Notes.Uuid == notes.Uuid)?.Turn + 1;
        var draft = new ThinDraft(store, name, notes, () => pending.TryRemove(name, out _));
        try
        {
            await make(group, name, Lvm.Add([.. ThinTags.Of(notes), ThinTags.Unfinished, .. turn is { } next ? (string[])[ThinTags.OfTurn(next)] : []]));
            return draft;
        }
        catch
        {
            await draft.DisposeAsync();
            throw;
        }
    }

    async Task<(ThinGroup Group, string Name)> NameAsync(VolumeNotes notes, bool isHidden)
    {
        using var held = await naming.EnterAsync();
        // Copy the names before reading the group, so that a draft that is published meanwhile appears in at least one of them.
        var others = pending.Keys.ToHashSet();
        var group = await store.ReadGroupAsync();
        var name = isHidden ? ThinNames.Draft + notes.Uuid.ToString("n") : ThinNames.Of(group.Group.Name, notes, candidate => group.HasName(candidate) || others.Contains(candidate));
        pending[name] = notes.Uuid;
        return (group, name);
    }
}
