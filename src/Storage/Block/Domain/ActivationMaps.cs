using System.Buffers;
using System.Collections.Concurrent;
using OvirtSpm.Formats;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>
/// The activation maps on the LUN. Each host writes its own, and reads all of them before it activates a volume or frees extents (R10).
/// </summary>
sealed class ActivationMaps(PoolDomain domain, int hostId, MapOwner self)
{
    readonly SemaphoreSlim writing = new(1);
    readonly HashSet<int> held = [];
    readonly ConcurrentDictionary<int, ActivationMode> inherited = [];
    volatile ActivationTable? last;
    volatile bool leftBehind;

    public int HostId => hostId;

    /// <summary>R11: whether the volume of a slot that this process is not serving is still mapped by the kernel.</summary>
    /// <remarks>Guests write through such a map without this process, so R7's lock proves nothing about their writes.</remarks>
    public Func<int, bool> IsMapped { get; init; } = _ => false;

    /// <summary>Reserves a slot for one use in this process: the SPM's work on a volume, or an activation.</summary>
    /// <remarks>
    /// Both uses share one map entry. Without the reservation, the end of a creation could clear the entry of an activation that started as
    /// soon as the volume appeared, and another host could then write to it too (R10).
    /// </remarks>
    /// <returns>False if the slot is already held, or is one of <see cref="AwaitingDevices"/>.</returns>
    public bool TryHold(int slot)
    {
        lock (held)
        {
            return !AwaitingDevices.Contains(slot) && held.Add(slot);
        }
    }

    /// <summary>Like <see cref="TryHold"/>, for a use whose entry must not replace that of an earlier process's open map.</summary>
    /// <param name="sharesWithReader">The use only reads, so it conflicts only with a map that was activated for writing.</param>
    public bool TryHoldUnused(int slot, bool sharesWithReader = false)
    {
        if (!TryHold(slot))
        {
            return false;
        }
        var isUsed = true;
        try
        {
            isUsed = inherited.TryGetValue(slot, out var mode) && !(sharesWithReader && mode == ActivationMode.ReadOnly) && IsMapped(slot);
            return !isUsed;
        }
        finally
        {
            if (isUsed)
            {
                Release(slot);
            }
        }
    }

    /// <exception cref="Refusal">The slot's guest may be waiting for the volume, whose device has just returned.</exception>
    public void RefuseAwaited(int slot)
    {
        if (AwaitingDevices.Contains(slot))
        {
            throw Refusal.Unavailable(
                "the volume's device has just returned, and this node serves it again as soon as it can be read. Try again in 5 s.");
        }
    }

    /// <summary>Holds every slot that this host's map lists as active for this machine and boot.</summary>
    /// <remarks>
    /// This runs under the lock that clearing an entry requires, so the returned entries stay set until their slots are released.
    /// </remarks>
    /// <param name="already">The slots that the caller already holds.</param>
    public async Task<IReadOnlyList<(int Slot, ActivationMode Mode)>> HoldMarkedAsync(IReadOnlySet<int> already)
    {
        using var turn = await writing.EnterAsync();
        var own = await ReadOwnAsync();
        lock (held)
        {
            var marked = own.Parts.Where(part => part.Sector is { IsIdle: false } sector && sector.Owner == self)
                .SelectMany(part => part.Sector!.Active())
                // A "working" entry of a previous process was never served to a guest. AdoptAsync clears it (R11).
                .Where(entry => entry.Mode is not ActivationMode.Working && (already.Contains(entry.Slot) || held.Add(entry.Slot)))
                .ToList();
            marked.ForEach(entry => inherited[entry.Slot] = entry.Mode);
            AwaitingDevices = [];
            return marked;
        }
    }

    public void Release(int slot)
    {
        lock (held)
        {
            held.Remove(slot);
        }
    }

    /// <summary>R40: completes when a read of the metadata shows this boot as fenced. Other hosts then disregard its entries.</summary>
    public Task Fenced { get; } = domain.Seen.Fences.WhenSeen(new FencedBoot(hostId, self.BootId));

    /// <summary>Rereads the metadata from the LUN, and tells whether this boot was fenced.</summary>
    public async Task<bool> IsFencedAsync()
    {
        await domain.ReadMetadataAsync();
        return Fenced.IsCompleted;
    }

    /// <exception cref="Refusal">The metadata records this boot as fenced (R40).</exception>
    public void RefuseFenced()
    {
        if (Fenced.IsCompleted)
        {
            throw Refusal.Conflict($"{FencedHost.Explain("this host")}.");
        }
    }

    public async Task<ActivationTable> ReadAllAsync() =>
        (last = await ReadStoredAsync(domain, last)).Without(FencedBoot.In(domain.Latest.Tags));

    /// <summary>Reads all maps, for a caller that has no map of its own.</summary>
    public static async Task<ActivationTable> ReadAllAsync(PoolDomain domain) =>
        (await ReadStoredAsync(domain, null)).Without(FencedBoot.In(domain.Latest.Tags));

    /// <param name="last">An earlier table of the same pool.</param>
    static async Task<ActivationTable> ReadStoredAsync(IControlArea domain, ActivationTable? last)
    {
        // Every activation and deletion reads all hosts' maps, so pool the large buffer and parse only what has changed.
        var buffer = ArrayPool<byte>.Shared.Rent(domain.Layout.ActivationMapBytes);
        var bytes = buffer.AsMemory(0, domain.Layout.ActivationMapBytes);
        await domain.Spm.ReadAsync(domain.Layout.ActivationMaps.OffsetBytes, bytes);
        var table = ActivationTable.Read(domain.Layout, domain.Superblock.Pool, bytes.Span, last);
        // Deliberately not returned after a failure: an abandoned read may still be filling the buffer.
        ArrayPool<byte>.Shared.Return(buffer);
        return table;
    }

    public Task<HostActivations> ReadOwnAsync() => StoredActivations.ReadAsync(domain, hostId);

    /// <summary>Sets this host's map entry for a slot. The entry is durable on return.</summary>
    /// <exception cref="Refusal">The map has another machine's entries or is damaged (R11), or this boot was fenced (R40).</exception>
    public async Task SetAsync(int slot, ActivationMode mode, ulong generation)
    {
        // One sector holds many entries, so concurrent read-modify-writes would lose an update.
        using var turn = await writing.EnterAsync();
        try
        {
            await SetInsideAsync(slot, mode, generation);
        }
        catch when (mode == ActivationMode.Inactive)
        {
            leftBehind = true;
            throw;
        }
    }

    /// <summary>The slots whose volumes wait for a missing or failing device. Their entries stay until the next attempt.</summary>
    public IReadOnlyList<int> AwaitingDevices { get; set; } = [];

    /// <summary>Notes that stale entries may exist, so that the next <see cref="ClearLeftBehindAsync"/> checks for them.</summary>
    public void MayHaveLeftBehind() => leftBehind = true;

    /// <summary>
    /// Clears stale entries, such as those left by a failed write. No other host can while this node runs, and they keep extents from being
    /// freed.
    /// </summary>
    /// <exception cref="IOException">The storage failed; the next call retries.</exception>
    public async Task ClearLeftBehindAsync(ulong generation)
    {
        if (!leftBehind)
        {
            return;
        }
        leftBehind = false;
        await AdoptAsync(generation);
    }

    async Task SetInsideAsync(int slot, ActivationMode mode, ulong generation)
    {
        if (mode != ActivationMode.Inactive)
        {
            RefuseFenced();
        }
        var own = await ReadOwnAsync();
        switch (own.Set(slot, mode, self, generation))
        {
            case MapChange.Write write:
                await domain.Spm.WriteAsync(write.Sector.OffsetBytes, write.Sector.Bytes);
                break;
            case MapChange.HeldByOther earlier when earlier.Owner.MachineId == self.MachineId:
                throw Refusal.Unavailable(
                    $"host id {hostId} still has entries from an earlier boot. Its node clears them when it has joined; try again then.");
            case MapChange.HeldByOther other:
                throw Refusal.Conflict(
                    $"the activation map of host id {hostId} holds entries of machine {other.Owner.MachineId}, boot {other.Owner.BootId}. Only that machine may clear them. Use another host id.");
            case MapChange.Unreadable unreadable:
                throw Refusal.Damaged($"the activation map of host id {hostId} is damaged ({Explanation.Of(unreadable.Error)}); every volume counts as in use until it is repaired.");
        }
        if (mode == ActivationMode.Inactive)
        {
            inherited.TryRemove(slot, out _);
        }
    }

    /// <summary>
    /// R11: clears the entries that an earlier process on this machine left, except for the slots that this process holds.
    /// </summary>
    /// <remarks>
    /// The caller holds the lock of R7, so all writes of that process have completed, and its sockets are closed. Entries of an earlier
    /// boot are cleared unconditionally. Entries of another machine stay, and make this host id unusable here.
    /// When a running node reacquires its host id, the slots of its active volumes and running creations are held, and so keep their
    /// entries. A slot that is taken during this call gets its entry afterwards, under the same lock.
    /// </remarks>
    public async Task<IReadOnlyList<string>> AdoptAsync(ulong generation)
    {
        using var turn = await writing.EnterAsync();
        try
        {
            return await AdoptInsideAsync(generation);
        }
        catch
        {
            // C8: retry later, because a stale entry blocks the deletion of its volume.
            leftBehind = true;
            throw;
        }
    }

    async Task<IReadOnlyList<string>> AdoptInsideAsync(ulong generation)
    {
        var notes = new List<string>();
        var own = await ReadOwnAsync();
        foreach (var owner in own.ForeignOwners(self))
        {
            if (owner.MachineId != self.MachineId)
            {
                throw Refusal.Conflict(
                    $"host id {hostId} has volumes active on machine {owner.MachineId}; only that machine may clear them. Give this "
                    + "node another host id.");
            }
        }
        for (var part = 0; part < own.Parts.Count; part++)
        {
            if (own.Parts[part].Sector is not { } sector)
            {
                throw Refusal.Damaged(
                    $"part {part} of the activation map of host id {hostId} is damaged ({Explanation.Of(own.Parts[part].Error)}); volumes may be active under this host id. Use another one.");
            }
            if (!sector.IsIdle && sector.Owner.BootId != self.BootId)
            {
                notes.Add($"cleared entries from an earlier boot: slots {string.Join(", ", sector.Active().Select(a => a.Slot))}");
                await domain.Spm.WriteAsync(own.Clear(part, self, generation).Sector.OffsetBytes, own.Clear(part, self, generation).Sector.Bytes);
            }
        }
        foreach (var (slot, _) in (await ReadOwnAsync()).Active().ToList())
        {
            if (IsHeld(slot))
            {
                continue;
            }
            if (IsMapped(slot))
            {
                // R11: keep the entry while the kernel's map is open, because its user can write without this process.
                leftBehind = true;
                continue;
            }
            if (domain.Devices.MissingOfSlot(slot) is { } absent)
            {
                // R7: this process has no lock on that device, so nothing proves that its predecessor's writes to it have completed.
                leftBehind = true;
                notes.Add(
                    $"slot {slot} was left active by an earlier run of this node and stays active: " +
                    $"its volume is stored on {absent}, which this host cannot see");
                continue;
            }
            if (AwaitingDevices.Contains(slot))
            {
                leftBehind = true;
                continue;
            }
            await SetInsideAsync(slot, ActivationMode.Inactive, generation);
            notes.Add($"slot {slot} was left active by an earlier run of this node; cleared");
        }
        return notes;
    }

    bool IsHeld(int slot)
    {
        lock (held)
        {
            return held.Contains(slot);
        }
    }
}
