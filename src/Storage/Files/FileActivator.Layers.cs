using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Storage.Files;

/// <summary>Activates, deactivates and changes the access mode of single layers under a running guest.</summary>
sealed partial class FileActivator
{
    /// <summary>Activates a single layer for writing, even if a live operation has marked it.</summary>
    public async Task OpenAsync(Guid volume)
    {
        using var turn = await changing.EnterAsync();
        RefuseWithoutHostId();
        var there = new ActiveFile(await ReadAsync(volume), VolumeUser.Of(membership, volume, VolumeUse.Write));
        if (!uses.TryHold(volume))
        {
            throw Refusal.Conflict($"volume {volume} is being changed on this node; try again when that is done.");
        }
        try
        {
            await RefuseUsedAsync(there.File, there.Entry, await uses.PutAsync(there.Entry));
            active = active.Add(volume, there with { File = await ReadAsync(volume) });
        }
        catch
        {
            await RemoveAsync([there]);
            throw;
        }
    }

    public async Task SetUseAsync(Guid volume, LayerUse use)
    {
        using var turn = await changing.EnterAsync();
        var there = Find(volume) ?? throw Refusal.Conflict($"volume {volume} is no longer active on this host.");
        var onlyReads = use is LayerUse.Below or LayerUse.Yielded;
        var entry = there.Entry with { Use = onlyReads ? VolumeUse.Read : there.ReadOnly ? VolumeUse.Write : there.Entry.Use };
        try
        {
            var others = await uses.PutAsync(entry);
            if (there.ReadOnly && !onlyReads)
            {
                RefuseWithoutHostId();
                await RefuseUsedAsync(there.File, entry, others);
                if (use == LayerUse.Target && others.FirstOrDefault(user => !Superseded.IsDead(user)) is { } other)
                {
                    throw Refusal.Conflict($"volume {volume} is active on host id {other.HostId}. {Advice.FreeVolume}");
                }
            }
            var file = await ReadAsync(volume);
            // Change the file mode only after QEMU has switched, because an NFS server may check it at every write.
            await (use == LayerUse.Below ? protection.SetAsync([file]) : protection.LiftAsync(file));
            active = active.SetItem(volume, new ActiveFile(file, entry) { IsBelow = use is LayerUse.Below or LayerUse.Target });
        }
        catch
        {
            await uses.PutAsync(there.Entry);
            throw;
        }
    }

    /// <param name="formerChild">If set, the volume stays active if it was activated explicitly or has another active child.</param>
    public async Task CloseAsync(Guid volume, Guid? formerChild)
    {
        using var turn = await changing.EnterAsync();
        var files = formerChild is not null ? await domain.Storage.RecentAsync() : null;
        bool HasOtherActiveChild(FileTable table) => active.Keys.Any(other => other != formerChild && table.Find(other)?.Parent == volume);
        if (Find(volume) is { } there && (files is null || (there.IsBelow && !HasOtherActiveChild(files))))
        {
            await RemoveAsync([there]);
        }
    }

    public async Task<IReadOnlyList<(int Host, bool Writes)>> OtherUsersAsync(Guid volume) =>
    [
        .. (await uses.AllAsync()).Where(user => user.Volume == volume && user.HostId != membership.Identity.HostId)
            .Where(user => user.Use != VolumeUse.Work).Select(user => (user.HostId, user.Use != VolumeUse.Read)),
    ];

    /// <summary>
    /// The other hosts that write to a volume. F2: the entry of a host that is down counts only while the file is locked.
    /// </summary>
    public async Task<IReadOnlyList<int>> HoldersAsync(Guid volume)
    {
        var writers = (await OtherUsersAsync(volume)).Where(user => user.Writes).Select(user => user.Host).ToList();
        var alive = writers.FindAll(host => membership.Keeper?.Hosts.Find(host)?.State is not (HostState.Dead or HostState.Free));
        if (alive.Count > 0 || writers.Count == 0)
        {
            return alive;
        }
        return domain.Storage.IsOpen(await ReadAsync(volume)) ? writers : [];
    }

    async Task<FileVolume> ReadAsync(Guid volume) => (await domain.Storage.RecentAsync($"{volume}")).File(volume)
        ?? throw Refusal.NotFound($"volume {volume} was deleted meanwhile.");
}
