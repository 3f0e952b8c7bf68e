using Microsoft.Extensions.Logging;
using OvirtSpm.Coordination.UserLeases;
using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Storage.Block.Spm.Garbage;

/// <summary>Collects garbage on the SPM. Each finding that is proven unused is checked again as it is removed.</summary>
/// <param name="remove">
/// Deletes a volume as a user's request would: marks it, checks the maps, wipes it if requested, and frees its extents.
/// </param>
sealed class GarbageCollection(
    SpmTerm term, LeaseCreation leases, ActivationMaps maps, Membership membership, Func<string, Task> remove, Func<Task> tidy, ILogger log)
{
    public async Task<GarbageReply> FindAsync() => new([.. (await SurveyAsync()).Select(garbage => garbage.Describe())]);

    /// <summary>Collects until a round makes no progress, because removing a volume can turn its parent or its slot into garbage.</summary>
    /// <exception cref="Refusal">This host stopped being SPM meanwhile.</exception>
    public async Task<GarbageReply> CollectAsync()
    {
        var (collected, rest) = (new List<GarbageItem>(), new List<GarbageItem>());
        for (var isProgress = true; isProgress;)
        {
            (isProgress, rest) = (false, []);
            foreach (var garbage in await SurveyAsync())
            {
                if (collected.Exists(gone => (gone.Kind, gone.Place) == (garbage.Kind, garbage.Place)))
                {
                    continue; // a finding that reappears is collected only once per call
                }
                var item = await CollectAsync(garbage);
                (item.Collected ? collected : rest).Add(item);
                isProgress |= item.Collected;
            }
        }
        // R1: report the result only while the term is still valid.
        return term.Fence.MayWrite()
            ? new GarbageReply([.. collected, .. rest])
            : throw Refusal.Unknown(
                "this host stopped being SPM during the cleanup. It is safe to retry; the current SPM will continue the cleanup.");
    }

    async Task<IReadOnlyList<Garbage>> SurveyAsync() => GarbageSurvey.Of(await GarbageFacts.ReadAsync(
        term.Domain, () => Task.FromResult(term.Volumes.View()), _ => Task.FromResult(term.Journal.Open.Select(operation => operation.Volume))));

    async Task<GarbageItem> CollectAsync(Garbage garbage)
    {
        var item = garbage.Describe();
        if (garbage.Action is null)
        {
            return item;
        }
        try
        {
            item = await ActAsync(garbage) is { } left ? item with { Outcome = left } : item with { Outcome = garbage is Garbage.OfflineEntries ? "cleared" : garbage.Action, Collected = true };
        }
        catch (Exception later) when (later is Refusal or IOException && term.Fence.MayWrite())
        {
            item = item with { Outcome = $"left: {later.Message}" };
        }
        log.Write(
            item.Collected ? LogLevel.Information : LogLevel.Warning, $"garbage: {item.Kind}, {item.Place}: {item.Reason}: {item.Outcome}");
        return item;
    }

    /// <returns>The reason why the object was kept; null if it was removed.</returns>
    async Task<string?> ActAsync(Garbage garbage)
    {
        switch (garbage)
        {
            case Garbage.Leftover { Volume: var volume }:
                await remove(volume.Name);
                if (volume.Tags.Initializing)
                {
                    await tidy();
                }
                return null;
            case Garbage.Slots { Numbers: var slots }:
                var left = new List<string>();
                foreach (var slot in slots)
                {
                    if (await ClearSlotAsync(slot) is { } why)
                    {
                        left.Add($"slot {slot}: {why}");
                    }
                }
                return left.Count == 0 ? null : $"{slots.Length - left.Count} of {slots.Length} cleared; left: {string.Join("; ", left)}";
            case Garbage.IndexRecord record:
                return await leases.FreeRecordAsync(record.Number, record.Name) ? null : "left: the lease exists now";
            case Garbage.OfflineEntries entries:
                return await ClearEntriesAsync(entries.Host);
            default:
                throw new InvalidOperationException("a closed set of garbage");
        }
    }

    /// <summary>
    /// Clears an unused slot. The slot is reserved meanwhile, in memory and in the activation map; otherwise this SPM or a successor could
    /// assign it to a new volume, whose description would be overwritten.
    /// </summary>
    async Task<string?> ClearSlotAsync(int slot)
    {
        if (!term.Volumes.TryReserveSlot(slot))
        {
            return "a volume uses it now";
        }
        try
        {
            // R13 applies to these writes as it does to writes to a volume.
            await using var hold = await SlotHold.TryTakeAsync(maps, slot, () => membership.Generation);
            if (hold is null || (await maps.ReadAllAsync()).UsersOf(slot).Any(user => user.Host != maps.HostId))
            {
                return "a host uses it now";
            }
            var place = SlotGeometry.LeaseOffsetBytes(slot);
            if ((await LeaseProbe.AtAsync(term.Domain, term.Domain.Leases, place)).Fact == LeaseFact.Held)
            {
                return "its lease is held now";
            }
            var sector = term.Domain.Lun.SectorSize;
            await new FencedArea(term.Domain.Leases, term.Fence).WriteAsync(place, new byte[sector]);
            await new FencedArea(term.Domain.Slots, term.Fence).WriteAsync(
                SlotGeometry.OffsetBytes(slot), new byte[Math.Max(sector, SlotGeometry.TextBytes + SlotRecord.SizeBytes)]);
            return null;
        }
        finally
        {
            term.Volumes.ReleaseSlot(slot);
        }
    }

    /// <summary>
    /// R11: clears an offline command's map entries, but only on the machine that wrote them. The command has exited if its host id is free
    /// or dead and the lock of R7 can be acquired.
    /// </summary>
    /// <remarks>Nodes never use these host ids. A node's entries are kept, because it serves those volumes again after a restart.</remarks>
    async Task<string?> ClearEntriesAsync(int host)
    {
        var map = await StoredActivations.ReadAsync(term.Domain, host);
        var self = membership.Identity.MapOwner;
        if (host == membership.Identity.HostId || membership.Keeper?.Hosts.Find(host) is not { State: HostState.Free or HostState.Dead } view)
        {
            return "left: the process with this host id may still be running; " +
                "if it does not renew its lease, it will be proven dead after a while";
        }
        if (!map.IsReadable || map.ForeignOwners(self).Any(owner => owner.MachineId != self.MachineId))
        {
            return "left: the entries belong to another host. Run 'spm domain gc' on that host's node, or 'spm host confirm-dead " +
                $"{Shell.Word(host)}' if it is powered off";
        }
        if (!membership.TryLockOther(host))
        {
            return "left: a process on this host holds that host id";
        }
        try
        {
            // Read again under the lock.
            map = await StoredActivations.ReadAsync(term.Domain, host);
            foreach (var (part, at) in map.Parts.Select((part, at) => (part, at)).Where(p => p.part.Sector is not { IsIdle: true }).ToList())
            {
                if (part.Sector is null || part.Sector.Owner.MachineId != self.MachineId || !await membership.IsUnchangedAsync(view))
                {
                    return "left: that host id was acquired again";
                }
                var write = map.Clear(at, self, membership.Generation);
                await new FencedArea(term.Domain.Spm, term.Fence).WriteAsync(write.Sector.OffsetBytes, write.Sector.Bytes);
                map = write.Next;
            }
            return null;
        }
        finally
        {
            membership.UnlockOther(host);
        }
    }
}
