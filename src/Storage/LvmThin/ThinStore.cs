using OvirtSpm.Coordination;
using OvirtSpm.Linux.Maps;
using OvirtSpm.Storage.Local.Kernel;
using OvirtSpm.Storage.LvmThin.Linked;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>
/// A domain of LVM thin volumes. Its persistent state is the volume group metadata, which is read directly and changed through lvm2.
/// </summary>
/// <remarks>
/// The commit that removes the tag <see cref="ThinTags.Unfinished"/> makes a volume visible. All but linked volumes are always mapped, as
/// lvm2 activates them at boot, so attaching one only sets its access mode and records its use.
/// </remarks>
class ThinStore : ILocalStore
{
    readonly GroupReader reader;
    readonly StoreLock? owner;
    readonly DeviceMapper? kernel = DeviceMapper.TryOpen();
    readonly ThinUses uses;
    readonly KeptVolumes kept;
    readonly ThinCreation making;
    readonly LinkedVolumes linked;
    ThinGroup last;

    protected ThinStore(GroupReader reader, ThinGroup group, StoreLock? owner, KeptVolumes kept, ITemplateServers templates)
    {
        (this.reader, this.owner, this.kept, last) = (reader, owner, kept, group);
        uses = new ThinUses(group.Domain);
        making = new ThinCreation(this);
        linked = new LinkedVolumes(this, templates);
        Pool = new ThinPool(ReadGroupAsync, Lvm, kernel);
    }

    public string Kind => "thin";

    public Guid Uuid => last.Domain;

    public string Place => $"vg:{reader.Name}";

    public string HowToAddDevice => $"add devices to the volume group directly: 'vgextend {Shell.Word(Place[ThinPlace.Prefix.Length..])} "
        + "DEVICE'.";

    public string KeptFolder => kept.Folder;

    public StoreSettings Settings => last.Settings;

    internal Lvm Lvm { get; } = new();

    internal ThinPool Pool { get; }

    internal DeviceMapper Kernel => kernel
        ?? throw Refusal.Unavailable($"{DeviceMapper.Control} cannot be opened: load the dm_mod kernel module, and run this as root.");

    /// <summary>Opens the store for reading, without taking the owner's lock.</summary>
    /// <param name="name">The name of the volume group.</param>
    /// <param name="templates">Returns a domain's servers for unfetched templates.</param>
    public static async Task<ThinStore> ReadAsync(string name, Func<Guid, ITemplateServers> templates, string? keptIn = null)
    {
        var reader = await GroupReader.OpenAsync(name);
        try
        {
            var group = await DomainOf(reader);
            return new ThinStore(reader, group, null, new KeptVolumes(group.Domain, keptIn), templates(group.Domain));
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    /// <summary>Opens the store as its owner, and cleans up after any crash.</summary>
    /// <param name="node">The owning node's address; null for a command that runs without a node.</param>
    public static async Task<ThinStore> OpenAsync(string name, Func<Guid, ITemplateServers> templates, string? node, CancellationToken stop, string? keptIn = null)
    {
        var reader = await GroupReader.OpenAsync(name);
        StoreLock? owner = null;
        try
        {
            await DomainOf(reader);
            owner = await StoreLock.TakeAsync(LockOf(name), $"vg:{name}", node, stop);
            var group = await DomainOf(reader);
            var store = new ThinStore(reader, group, owner, new KeptVolumes(group.Domain, keptIn), templates(group.Domain));
            await new ThinTidying(store).RunAsync(group);
            await store.linked.TidyAsync(await store.ReadGroupAsync(), volume => store.uses.Of(volume) != VolumeUse.None);
            return store;
        }
        catch
        {
            owner?.Dispose();
            reader.Dispose();
            throw;
        }
    }

    /// <summary>The lock file that the owner of the group's domain holds.</summary>
    public static string LockOf(string name) => $"/run/lock/spm-{name}";

    /// <summary>Reads the current state of the group, including changes by other programs.</summary>
    public async Task<ThinGroup> ReadGroupAsync() => last = await DomainOf(reader);

    public async Task SetAsync(StoreSettings settings)
    {
        var group = await ReadGroupAsync();
        await RetagAsync(group, group.Pool.Name, ThinGroup.TagsOf(group.Settings), ThinGroup.TagsOf(settings),
            "the domain was not changed");
        await ReadGroupAsync();
    }

    public async Task<IReadOnlyList<StoredVolume>> ListAsync()
    {
        var group = await ReadGroupAsync();
        return [.. group.Finished.Select(volume => Describe(group, volume)).Concat(group.OnlyKnown.Select(known => new StoredVolume(known, 0) { IsThere = false })).OrderBy(volume => volume.Notes.Created).ThenBy(volume => volume.Uuid)];
    }

    public async Task<StoredVolume?> FindAsync(Guid volume) => (await ListAsync()).FirstOrDefault(one => one.Uuid == volume);

    public async Task RegisterAsync(VolumeNotes template)
    {
        var group = await ReadGroupAsync();
        await RetagAsync(group, group.Pool.Name, ThinTags.KnownOf(group.Pool.Tags, template.Uuid), ThinTags.OfKnown(template),
            $"{LocalDescription.Called(template)} was not registered");
        kept.Keep(template);
    }

    public long RoundSize(long sizeBytes) => (sizeBytes + last.Group.ExtentSizeBytes - 1) / last.Group.ExtentSizeBytes * last.Group.ExtentSizeBytes;

    public virtual async Task<IVolumeDraft> CreateAsync(VolumeNotes notes, IProgress<double> progress, CancellationToken stop)
    {
        notes = notes with { SizeBytes = RoundSize(notes.SizeBytes) };
        return await making.CreateAsync(notes, progress, stop);
    }

    public virtual async Task<IVolumeDraft> SnapshotAsync(StoredVolume from, VolumeNotes notes) => await making.SnapshotAsync(from, notes with { SizeBytes = RoundSize(notes.SizeBytes) });

    public Task<StoredVolume> ReachAsync(StoredVolume template, CancellationToken stop) => linked.ReachAsync(template, stop);

    public Task<IVolumeDraft> LinkAsync(StoredVolume template, VolumeNotes notes) =>
        CreateAsync(notes with { Edition = linked.EditionOf(template.Uuid) }, new Progress<double>(), CancellationToken.None);

    public async Task UnlinkAsync(StoredVolume volume, IProgress<double> progress, CancellationToken stop)
    {
        var there = await RequireAsync(volume.Uuid);
        await linked.UnlinkAsync(last, there, progress, stop);
        kept.Keep(volume.Notes with { IsLinked = false, Edition = null });
    }

    public async Task NoteAsync(VolumeNotes notes)
    {
        var group = await ReadGroupAsync();
        var what = $"the metadata of {LocalDescription.Called(notes)} was not changed";
        if (group.Finished.FirstOrDefault(one => one.Notes.Uuid == notes.Uuid) is not { } volume)
        {
            await RetagAsync(group, group.Pool.Name, ThinTags.KnownOf(group.Pool.Tags, notes.Uuid), ThinTags.OfKnown(notes), what);
        }
        else
        {
            await RetagAsync(group, volume.Name, ThinTags.Of(volume.Notes), ThinTags.Of(notes), what);
            // Rename the LV only while it is unused, because its users refer to it by path.
            if (volume.Notes.Alias != notes.Alias && uses.Of(notes.Uuid) == VolumeUse.None && UserOf(group, volume) is null)
            {
                await RenameAsync(volume.Name, ThinNames.Of(reader.Name, notes, name => name != volume.Name && group.HasName(name)));
            }
        }
        kept.Keep(notes);
    }

    public async Task ResizeAsync(StoredVolume volume, long sizeBytes)
    {
        var (what, there) = ($"volume {LocalDescription.Called(volume.Notes)} was not resized", await RequireAsync(volume.Uuid));
        if (there.IsThin)
        {
            await Pool.ReadyAsync(what);
            await Lvm.RunAsync(what, "lvextend", "-L", $"{RoundSize(sizeBytes)}b", NameOf(there));
            if (there.Notes.IsLinked)
            {
                there = await RequireAsync(volume.Uuid);
                await linked.ResizeAsync(last, there);
            }
        }
        else
        {
            await new PreallocatedVolumes(this).ExtendAsync(there, RoundSize(sizeBytes), what);
        }
        kept.Keep(volume.Notes with { SizeBytes = sizeBytes });
    }

    public async Task RemoveAsync(StoredVolume volume)
    {
        var group = await ReadGroupAsync();
        var what = $"volume {LocalDescription.Called(volume.Notes)} was not deleted";
        await PreallocatedVolumes.RefuseOthersSnapshotsAsync(group, group.All.Where(one => one.Notes.Uuid == volume.Uuid), what);
        // Remove the pool's tags first; otherwise, after a crash, a deleted template would reappear as unfetched.
        await RetagAsync(group, group.Pool.Name, ThinTags.KnownOf(group.Pool.Tags, volume.Uuid), [], what);
        var names = group.All.Where(one => one.IsFinished && one.Notes.Uuid == volume.Uuid).Select(NameOf).ToList();
        if (names.Count > 0)
        {
            await Lvm.RunAsync(what, "lvremove", names);
        }
        uses.Set(volume.Uuid, VolumeUse.None);
        kept.Forget(volume.Uuid);
        if (volume.Notes.From is not null)
        {
            await linked.ForgetAsync(volume.Uuid);
        }
    }

    public virtual string PathOf(StoredVolume volume) => volume.Notes.IsLinked ? LinkedVolumes.PathOf(volume.Uuid)
        : PathOf(last.Finished.FirstOrDefault(one => one.Notes.Uuid == volume.Uuid)?.Name ?? throw Refusal.NotFound($"volume {volume.Name} was deleted meanwhile."));

    public virtual async Task<string> AttachAsync(StoredVolume volume, bool readOnly)
    {
        if (!readOnly)
        {
            await Pool.ReadyAsync($"cannot activate volume {LocalDescription.Called(volume.Notes)}");
        }
        var (there, group) = (await RequireAsync(volume.Uuid), last);
        if (there.Notes.IsLinked)
        {
            var path = await linked.AttachAsync(group, there, readOnly);
            uses.Set(volume.Uuid, readOnly ? VolumeUse.Read : VolumeUse.Write);
            return path;
        }
        if (Kernel.Find(group.MapOf(there.Logical)) is null)
        {
            await Lvm.RunAsync($"cannot activate volume {LocalDescription.Called(volume.Notes)}", "lvchange", "-ay", "-K", NameOf(there));
        }
        // With --setro, the kernel rejects writes from any program.
        await HostTool.RunAsync("util-linux", "blockdev", readOnly ? "--setro" : "--setrw", PathOf(there.Name));
        uses.Set(volume.Uuid, readOnly ? VolumeUse.Read : VolumeUse.Write);
        return PathOf(there.Name);
    }

    public virtual async Task DetachAsync(StoredVolume volume)
    {
        if (volume.Notes.IsLinked)
        {
            var there = await RequireAsync(volume.Uuid);
            await linked.DetachAsync(last, there);
        }
        else if (volume.Use == VolumeUse.Read)
        {
            await HostTool.RunAsync("util-linux", "blockdev", "--setrw", PathOf(volume));
        }
        uses.Set(volume.Uuid, VolumeUse.None);
    }

    public async Task<string?> FindUserAsync(StoredVolume volume)
    {
        var group = await ReadGroupAsync();
        return group.Finished.FirstOrDefault(one => one.Notes.Uuid == volume.Uuid) is { } there ? UserOf(group, there) : null;
    }

    public async Task<StoreSpace> SpaceAsync()
    {
        var group = await ReadGroupAsync();
        var state = Pool.StateOf(group);
        return new StoreSpace(group.Pool.SizeBytes + group.FreeBytes + group.WholeBytes, (state?.FreeBytes ?? 0) + group.FreeBytes, Pool.Warnings(group, state));
    }

    public async Task<IReadOnlyList<Finding>> CheckAsync()
    {
        var group = await ReadGroupAsync();
        return [new Finding(true, "domain", $"{Uuid}"), .. Pool.Warnings(group, Pool.StateOf(group)).Select(warning => new Finding(false, "pool", warning)),
            .. group.Finished.Select(volume => Describe(group, volume)).Select(volume => new Finding(volume.Problem is null, "volume", volume.Problem is { } problem ? $"{volume.Name}: {problem}" : volume.Name))];
    }

    public async Task<IReadOnlyList<GarbageItem>> CollectAsync(bool remove)
    {
        var group = await ReadGroupAsync();
        var items = new List<GarbageItem>();
        // Only the owner can tell an abandoned draft from one that is being created.
        foreach (var left in group.All.Where(volume => owner is not null && !volume.IsFinished))
        {
            // Reread the group after checking for a running creation, because the draft may have been published meanwhile.
            if (making.IsCreating(left.Notes.Uuid)
                || !(await ReadGroupAsync()).All.Any(now => now.Logical.Uuid == left.Logical.Uuid && !now.IsFinished))
            {
                continue;
            }
            var found = new GarbageItem("creation", NameOf(left), "its creation was abandoned", "remove it");
            var complaint = remove ? await Lvm.TryAsync("lvremove", NameOf(left)) : null;
            items.Add(remove ? found with { Outcome = complaint ?? "removed", Collected = complaint is null } : found);
        }
        // Only report an LV with a malformed tag: it may be a volume whose tags were edited, so an operator must decide.
        items.AddRange(group.Group.LogicalVolumes.Where(volume => volume.Tags.Any(tag => tag.StartsWith(ThinTags.Volume, StringComparison.Ordinal)) && ThinVolume.Of(volume) is null)
            .Select(volume => new GarbageItem("volume", $"{reader.Name}/{volume.Name}",
                $"its tag {ThinTags.Volume} does not contain a uuid", null)));
        return items;
    }

    public Task TendAsync(BackgroundLoops loops, CancellationToken stop) =>
        Task.WhenAll(Pool.TendAsync(loops, stop), linked.TendAsync(loops, stop));

    public ValueTask DisposeAsync()
    {
        owner?.Dispose();
        reader.Dispose();
        return ValueTask.CompletedTask;
    }

    internal string NameOf(ThinVolume volume) => $"{reader.Name}/{volume.Name}";

    internal string PathOf(string name) => $"/dev/{reader.Name}/{name}";

    internal Task RenameAsync(string from, string to) => from == to ? Task.CompletedTask
        : Lvm.RunAsync($"cannot rename {reader.Name}/{from}",
        "lvrename", reader.Name, from, to);

    /// <summary>Saves the metadata of a newly published volume in <see cref="KeptVolumes"/>, and returns the volume.</summary>
    internal async Task<StoredVolume> PublishedAsync(VolumeNotes notes)
    {
        kept.Keep(notes);
        return await FindAsync(notes.Uuid) ?? throw Refusal.NotFound($"volume {notes.Name} was deleted meanwhile.");
    }

    /// <summary>What has the volume open, for messages; null if it is unused.</summary>
    internal string? UserOf(ThinGroup group, ThinVolume volume) => kernel is not null && volume.Notes.IsLinked ? linked.UserOf(group, volume) : kernel?.Find(group.MapOf(volume.Logical)) is { OpenCount: > 0 } map ? DeviceUsers.Describe(map.Number) : null;

    async Task<ThinVolume> RequireAsync(Guid volume) =>
        (await ReadGroupAsync()).Finished.FirstOrDefault(one => one.Notes.Uuid == volume)
            ?? throw Refusal.NotFound($"volume {volume} was deleted meanwhile.");

    StoredVolume Describe(ThinGroup group, ThinVolume volume)
    {
        var map = kernel?.StatusOf(group.MapOf(volume.Logical));
        var isHeld = volume.Logical.Flags.Contains("ACTIVATION_SKIP");
        return new StoredVolume(volume.Notes, volume.IsThin ? MappedBytes(map?.Status) : volume.Logical.SizeBytes)
        {
            Use = uses.Of(volume.Notes.Uuid),
            Problem = map is { Status: "Fail" } ? "the kernel cannot use its pool"
                : map is null && kernel is not null && !isHeld && volume.IsThin
                ? $"it is not mapped: 'lvchange -ay {Shell.Word(NameOf(volume))}' reports why" : null,
        };
    }

    /// <param name="status">The thin target's status: the number of mapped sectors, then the highest mapped sector.</param>
    static long MappedBytes(string? status) => long.TryParse(status?.Split(' ')[0], out var sectors) ? sectors * 512 : 0;

    /// <summary>Replaces an LV's tags in one commit.</summary>
    async Task RetagAsync(ThinGroup group, string volume, IEnumerable<string> from, IEnumerable<string> to, string what)
    {
        var (before, after) = (from.ToHashSet(), to.ToHashSet());
        if (!before.SetEquals(after))
        {
            await Lvm.RunAsync(what, "lvchange", [.. Lvm.Remove(before.Except(after)), .. Lvm.Add(after.Except(before)), $"{group.Group.Name}/{volume}"]);
        }
    }

    static async Task<ThinGroup> DomainOf(GroupReader reader) => ThinGroup.Of(await reader.ReadAsync())
        ?? throw Refusal.NotFound($"vg:{reader.Name} has no domain. 'spm domain adopt --domain vg:{Shell.Word(reader.Name)} "
            + "--pool-size SIZE' creates "
            + "one alongside its contents.");
}
