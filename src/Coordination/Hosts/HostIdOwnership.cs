namespace OvirtSpm.Coordination.Hosts;

/// <summary>R48: decides from the storage whether a host id is this machine's. It may have passed on after 'spm host forget'.</summary>
sealed class HostIdOwnership(IControlArea area, HostIdentity self)
{
    /// <summary>Whether the host id that a node saved in its state directory can be used again.</summary>
    public async Task<bool> IsRecordedAsync() => await area.ReadEntryOwnerAsync(self) switch
    {
        EntryOwner.OtherMachine => false,
        EntryOwner.None => await ReadRecordAsync() is { } record ? record.MachineId == self.MachineId
            // There is no host record if the node stopped during its first join, so compare the lease name.
            : (await HostWatch.HeldAsync(area)).Any(held => held.HostId == self.HostId && $"{held.Lease?.Resource}" == self.LeaseName),
        _ => true,
    };

    /// <summary>Checks that the host id is not another machine's. Called before a join writes anything.</summary>
    /// <param name="heldGeneration">Null at this process's first join, when an operator may have assigned the host id on purpose.</param>
    /// <exception cref="Refusal">The host id belongs to another machine.</exception>
    public async Task RequireAvailableAsync(ulong? heldGeneration)
    {
        var owner = await area.ReadEntryOwnerAsync(self);
        if (owner == EntryOwner.OtherMachine)
        {
            throw Taken($"host id {self.HostId} is in use: it has volumes active on another machine. Give this node another host id, or "
                + $"run 'spm host confirm-dead {self.HostId}' if that machine is powered off.");
        }
        if (heldGeneration is null || owner == EntryOwner.ThisBoot || await ReadRecordAsync() is not { } record)
        {
            return;
        }
        // R30: this boot is still running, so a later generation from another boot is a clone's.
        var isClone = record.BootId != self.BootId && record.Generation > heldGeneration;
        if (isClone || (owner == EntryOwner.None && record.MachineId != self.MachineId))
        {
            throw Taken($"host id {self.HostId} has passed to '{record.Name}'. Restart this node, without --host-id, to join again.");
        }
    }

    /// <summary>
    /// Builds the error for a host id that another node holds. This node may choose another id only if it has no activations under this
    /// one.
    /// </summary>
    public async Task<Refusal> RefusalOfAsync(JoinOutcome.Busy busy)
    {
        var message = $"host id {self.HostId} is in use by '{busy.Holder}': {busy.Why}.";
        var owner = await area.ReadEntryOwnerAsync(self);
        if (owner != EntryOwner.ThisBoot && await ReadRecordAsync() is { } record && record.BootId != self.BootId
            && record.MachineId == self.MachineId && record.Generation == busy.Generation)
        {
            return new Refusal(RefusalCode.Conflict, $"{message} That machine has the same machine id.") { IsHeldByTwin = true };
        }
        return owner switch
        {
            EntryOwner.ThisBoot => Refusal.Unavailable($"{message} This node has volumes active under it, and keeps trying."),
            EntryOwner.EarlierBoot => Refusal.Conflict($"{message} Volumes of this machine are recorded under it."),
            _ => Taken($"{message} Give this node another host id."),
        };
    }

    static Refusal Taken(string message) => new(RefusalCode.Conflict, message) { IsHostIdTaken = true };

    async Task<HostRecord?> ReadRecordAsync() => (await new HostRecordStore(area).ReadAsync(self.HostId)).Newest;
}
