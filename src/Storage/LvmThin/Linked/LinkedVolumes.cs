using OvirtSpm.Coordination;
using OvirtSpm.DataPath.Nbd.Client;

namespace OvirtSpm.Storage.LvmThin.Linked;

/// <summary>Manages linked volumes, which are usable before their template has been fetched.</summary>
/// <remarks>
/// <code>
/// template's source ◀─ cache process ◀─ /dev/nbdN ◀─ the volume's map ◀─ guest
/// </code>
/// The stack is built from left to right and torn down in reverse. Each part is named after its volume or template, so it can be found
/// after a crash. The volume has the "skip activation" flag, because lvm2's own map would read zeros instead of the template.
/// </remarks>
sealed class LinkedVolumes(ThinStore store, ITemplateServers templates)
{
    /// <summary>How often to check for a cache process that its supervisor could not restart.</summary>
    static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);

    /// <summary>Keeps a template's server from being stopped while another volume is attaching to it.</summary>
    readonly SemaphoreSlim gate = new(1);

    LinkedMaps Maps => new(store.Kernel);

    public static string PathOf(Guid volume) => $"/dev/mapper/{LinkedMaps.NameOf(volume)}";

    public string? EditionOf(Guid template) => templates.EditionOf(template);

    /// <returns>The template, with the size of its disk.</returns>
    public async Task<StoredVolume> ReachAsync(StoredVolume template, CancellationToken stop)
    {
        if (template.Notes.Content != VolumeContent.Disk)
        {
            throw Refusal.Unsupported($"{LocalDescription.Called(template.Notes)} is a directory tree, not a disk.");
        }
        using var turn = await gate.EnterAsync(stop);
        await using var client = await NbdClient.ConnectAsync(await templates.ServeAsync(template.Notes, stop), template.Name, stop);
        return template with { Notes = template.Notes with { SizeBytes = client.SizeBytes } };
    }

    /// <summary>Builds the volume's device stack, reusing any parts that exist.</summary>
    /// <returns>The path for guests.</returns>
    public async Task<string> AttachAsync(ThinGroup group, ThinVolume volume, bool readOnly)
    {
        var what = $"cannot activate volume {LocalDescription.Called(volume.Notes)}";
        using var turn = await gate.EnterAsync();
        try
        {
            var device = await ConnectAsync(group, volume, CancellationToken.None);
            await store.Lvm.RunAsync(what, "lvchange", "-ay", "-K", store.NameOf(volume));
            return Maps.Ensure(volume.Notes.Uuid, group.MapOf(volume.Logical), group.PoolMap, device, volume.Logical.SizeBytes, readOnly);
        }
        catch (Exception failed) when (failed is IOException or Refusal)
        {
            await ReleaseAsync();
            throw failed as Refusal ?? Refusal.Unavailable($"{what}: {failed.Message}");
        }
    }

    public async Task DetachAsync(ThinGroup group, ThinVolume volume)
    {
        using var turn = await gate.EnterAsync();
        if (!await TryUnmapAsync(group, volume))
        {
            throw Refusal.Conflict($"volume {LocalDescription.Called(volume.Notes)} is in use by "
                + $"{UserOf(group, volume) ?? "a program"}. Stop that first.");
        }
        await ReleaseAsync();
    }

    /// <returns>What has the volume open, for messages; null if it is unused.</returns>
    public string? UserOf(ThinGroup group, ThinVolume volume) => Maps.Find(group.MapOf(volume.Logical)) is { OpenCount: > 0 } map ? DeviceUsers.Describe(map.Number) : null;

    /// <summary>Reloads the map of an attached volume that has been enlarged.</summary>
    public async Task ResizeAsync(ThinGroup group, ThinVolume volume)
    {
        if (Maps.Find(group.MapOf(volume.Logical)) is { } map)
        {
            await AttachAsync(group, volume, map.ReadOnly);
        }
    }

    /// <summary>Copies into a volume the blocks that it still reads from its template, which makes it an ordinary thin volume.</summary>
    /// <remarks>After an interruption, the volume is still linked and has the same contents.</remarks>
    public async Task UnlinkAsync(ThinGroup group, ThinVolume volume, IProgress<double> progress, CancellationToken stop)
    {
        await store.Pool.ReadyAsync($"volume {LocalDescription.Called(volume.Notes)} is still linked");
        var path = await AttachAsync(group, volume, readOnly: false);
        // Grow the pool during the copy, because an offline command has no node that would do so.
        using var copied = new CancellationTokenSource();
        var tending = store.Pool.TendAsync(copied.Token);
        try
        {
            var own = await new ThinExtents(store, group).CompareAsync(volume, null, volume.Logical.SizeBytes);
            await TemplateCopy.WriteAsync(path, volume.Logical.SizeBytes, store.Pool.StateOf(group)!.ChunkBytes, own, progress, stop);
        }
        catch (IOException failed)
        {
            throw Refusal.Unavailable($"volume {LocalDescription.Called(volume.Notes)} is still linked, because its template was not "
                + $"copied completely: {failed.Message} Make sure that the template's source is reachable and the pool has free space, "
                + "then try again.");
        }
        finally
        {
            await copied.CancelAsync();
            await tending;
            await DetachAsync(group, volume);
        }
        var (linked, free) = (ThinTags.Of(volume.Notes), ThinTags.Of(volume.Notes with { IsLinked = false, Edition = null }));
        // Clear the linked tags and the skip flag in one commit, so that lvm2 never activates a volume that is still linked.
        await store.Lvm.RunAsync($"{store.NameOf(volume)} stays linked", "lvchange", ["-kn", .. Lvm.Remove(linked.Except(free)), store.NameOf(volume)]);
        await store.Lvm.RunAsync($"{store.NameOf(volume)} is independent of its template, but not mapped", "lvchange", "-ay", store.NameOf(volume));
    }

    /// <summary>Recovers after a crash: reconnects the volumes in use, and removes unused maps, NBD devices and cache processes.</summary>
    public async Task TidyAsync(ThinGroup group, Func<Guid, bool> isUsed)
    {
        try
        {
            foreach (var volume in group.Finished.Where(volume => volume.Notes.IsLinked && !isUsed(volume.Notes.Uuid)))
            {
                if (store.Kernel.Find(group.MapOf(volume.Logical)) is not null)
                {
                    await TryUnmapAsync(group, volume);
                }
            }
            await ReconnectAsync(group, CancellationToken.None);
            await ReleaseAsync();
        }
        catch (Exception later) when (Defects.IsExpected(later))
        {
            // Open the domain anyway; activating the affected volume reports the error.
        }
    }

    /// <summary>Restarts the missing cache processes of volumes in use, until it is stopped.</summary>
    public Task TendAsync(BackgroundLoops loops, CancellationToken stop) =>
        loops.EveryAsync("linked volumes", PollInterval, () => PollAsync(stop), stop);

    /// <summary>Deletes the cache of a removed template.</summary>
    public Task ForgetAsync(Guid template) => templates.ForgetAsync(template);

    async Task PollAsync(CancellationToken stop)
    {
        if (!NbdDevices.List(templates.Sockets).Any(device => device.IsUsed))
        {
            return;
        }
        using var turn = await gate.EnterAsync(CancellationToken.None);
        if (await ReconnectAsync(await store.ReadGroupAsync(), stop) is { } failure)
        {
            throw Refusal.Unavailable($"guests wait for the cache of their template: {failure}");
        }
    }

    /// <returns>Why a volume could not be connected; null if all were.</returns>
    async Task<string?> ReconnectAsync(ThinGroup group, CancellationToken stop)
    {
        string? failure = null;
        foreach (var volume in group.Finished.Where(volume => volume.Notes.IsLinked && Maps.Find(group.MapOf(volume.Logical)) is not null).DistinctBy(volume => volume.Notes.Origin))
        {
            try
            {
                await ConnectAsync(group, volume, stop);
            }
            catch (Exception later) when (Defects.IsExpected(later))
            {
                failure ??= later.Message;
            }
        }
        return failure;
    }

    async Task<string> ConnectAsync(ThinGroup group, ThinVolume volume, CancellationToken stop)
    {
        var template = TemplateOf(group, volume);
        var socket = await templates.ServeAsync(template, stop);
        if (volume.Notes.Edition is { } wanted && EditionOf(template.Uuid) is { } found && found != wanted)
        {
            // The cache was lost, and the source has a different image. Combining it with the guest's writes would corrupt the disk.
            if (!group.Finished.Any(other => other.Notes.Origin == template.Uuid && other.Notes.Edition == found))
            {
                await templates.ForgetAsync(template.Uuid);
            }
            throw Refusal.Conflict($"volume {LocalDescription.Called(volume.Notes)} was created from a different image than the one now at "
                + $"its template's address ({wanted}, not {found}). Restore the original image.");
        }
        return await NbdDevices.ConnectAsync(socket, template.Name, stop);
    }

    /// <summary>Removes the volume's maps, including lvm2's, which would read zeros instead of the template.</summary>
    /// <returns>False if the volume is open.</returns>
    async Task<bool> TryUnmapAsync(ThinGroup group, ThinVolume volume)
    {
        if (!Maps.TryRemove(volume.Notes.Uuid, group.MapOf(volume.Logical)))
        {
            return false;
        }
        await store.Lvm.RunAsync($"cannot remove lvm2's map of {store.NameOf(volume)}", "lvchange", "-an", store.NameOf(volume));
        return true;
    }

    /// <summary>Disconnects the NBD devices and stops the cache processes that no volume uses.</summary>
    async Task ReleaseAsync()
    {
        var devices = NbdDevices.List(templates.Sockets);
        foreach (var (socket, _) in devices.Where(device => !device.IsUsed))
        {
            await NbdDevices.DisconnectAsync(socket);
        }
        foreach (var socket in templates.Running().Except(devices.Where(device => device.IsUsed).Select(device => device.SocketPath)))
        {
            await templates.StopAsync(Guid.Parse(Path.GetFileNameWithoutExtension(socket)));
        }
    }

    static VolumeNotes TemplateOf(ThinGroup group, ThinVolume volume) =>
        group.Finished.Select(one => one.Notes).Concat(ThinTags.ParseKnown(group.Pool.Tags)).FirstOrDefault(notes => notes.Uuid == volume.Notes.Origin && notes.From is not null)
            ?? throw Refusal.Damaged($"volume {LocalDescription.Called(volume.Notes)} reads from template {volume.Notes.Origin}, "
                + $"which is no longer registered: add it again with 'spm template add --uuid {Shell.Word(volume.Notes.Origin)}'.");
}
