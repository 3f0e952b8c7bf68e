namespace OvirtSpm.Coordination.Hosts;

/// <summary>R30, R48: decides from the storage which host a machine is. Both a starting node and <c>spm join</c> ask here.</summary>
sealed class HostRecognition(HostClaim claim)
{
    /// <summary>The reason of a refusal that only <c>--host-id</c> resolves.</summary>
    public const string NeedsHostId = "needsHostId";

    readonly HostIdentity self = claim.Self;

    enum Relation
    {
        /// <summary>Another host, or another node of this machine.</summary>
        Unrelated,

        Own,

        /// <summary>A node of this boot with another name: this one after a rename and the loss of its state, or a second one.</summary>
        Sibling,

        /// <summary>The same machine id in another boot, without the evidence of a reboot. One may be a clone of the other.</summary>
        Twin,

        /// <summary>This node in this boot, under another machine id.</summary>
        FormerMachineId,

        /// <summary>The same name, with another machine id and boot: an earlier installation, or another machine.</summary>
        Namesake,
    }

    /// <param name="HostId">0 for a new host, which needs an unused host id.</param>
    /// <param name="Warnings">What stays behind under other host ids.</param>
    public sealed record Verdict(int HostId, IReadOnlyList<string> Warnings);

    /// <exception cref="Refusal">The machine would take over another's host id, or abandon its own volumes.</exception>
    public Verdict Decide(IReadOnlyList<HostTrace> traces)
    {
        var candidates = traces.Where(trace => self.HostId == 0 || trace.Id == self.HostId)
            .OrderByDescending(trace => claim.Names(trace.Id)).ThenByDescending(trace => trace.HasEntries).ToList();
        if (candidates.Find(trace => RelationOf(trace) == Relation.Own) is { } own)
        {
            RefuseTakenName(own, traces);
            return VerdictFor(own.Id, traces);
        }
        foreach (var trace in candidates.Union(traces))
        {
            if (ObjectionTo(trace) is { } objection)
            {
                throw Refusal.Conflict(objection).Because(RelationOf(trace) == Relation.Sibling ? NeedsHostId : null);
            }
        }
        return VerdictFor(candidates.Find(IsSucceeded)?.Id ?? self.HostId, traces);
    }

    /// <summary>A host that took the name of a stopped one would keep that from returning to its guests.</summary>
    void RefuseTakenName(HostTrace own, IReadOnlyList<HostTrace> traces)
    {
        var isRenamed = own.Record is { } record && record.Name != self.Name;
        if (isRenamed && traces.FirstOrDefault(trace => trace.HasEntries && RelationOf(trace) == Relation.Namesake) is { } namesake)
        {
            throw Refusal.Conflict($"{Describe(namesake)} has this name, and has volumes active. "
                + $"Start this node with its former name '{own.Record!.Name}', or choose another one with --name.");
        }
    }

    Relation RelationOf(HostTrace trace)
    {
        if (trace.Record is not { } record)
        {
            return trace.HasOwnMachineId ? Relation.Own : Relation.Unrelated;
        }
        if (trace.HasOwnMachineId)
        {
            return record.BootId == self.BootId ? RelationInThisBoot(trace, record) : RelationToOtherBoot(trace, record);
        }
        var isSameNode = record.Name == self.Name || trace.Id == self.HostId || (claim.HasAddressOf(record) && claim.HasStatePathOf(trace));
        if (record.BootId == self.BootId && record.MachineId != self.MachineId && isSameNode)
        {
            return Relation.FormerMachineId;
        }
        return record.Name == self.Name ? Relation.Namesake : Relation.Unrelated;
    }

    Relation RelationInThisBoot(HostTrace trace, HostRecord record)
    {
        var (hasName, hasAddress, hasPath) = (record.Name == self.Name, claim.HasAddressOf(record), claim.HasStatePathOf(trace));
        // A namesake with another state directory that holds its host id is a second node. Membership refuses the duplicate name.
        if (claim.Names(trace.Id) || (hasName && (hasPath || !trace.IsHeld)) || (hasAddress && hasPath))
        {
            return Relation.Own;
        }
        return hasAddress || hasPath ? Relation.Sibling : Relation.Unrelated;
    }

    /// <remarks>A clone has the machine id, and may have the name and the state directory. It cannot have the address too.</remarks>
    Relation RelationToOtherBoot(HostTrace trace, HostRecord record)
    {
        var hasName = record.Name == self.Name;
        var hasAddress = claim.HasAddressOf(record) || (hasName && claim.HasRandomPort && claim.HasIpAddressOf(record));
        // A host behind NAT never owns its address. If that was not recorded, it is assumed only where no volumes are at stake.
        var mayBeBehindNat = hasName && !(claim.OwnedAddress ?? trace.HasEntries);
        var isRebooted = hasAddress && (mayBeBehindNat || claim.OwnsAddress());
        if (claim.OwnBoots.Contains(record.BootId) || (isRebooted && !claim.HasSeenTwin))
        {
            return Relation.Own;
        }
        // R30: a host id that was released without volumes gives a clone no disk, so a new address is no reason for doubt.
        var isIdle = !trace.IsHeld && !trace.HasEntries;
        if (isIdle && hasName && claim.HasStatePathOf(trace) && !claim.HasSeenTwin)
        {
            return Relation.Own;
        }
        if (trace.IsConfirmedDead && !trace.HasEntries)
        {
            return hasName ? Relation.Own : Relation.Unrelated;
        }
        return Relation.Twin;
    }

    /// <summary>Whether this machine replaces the last holder of a host id, which has left no volumes behind.</summary>
    bool IsSucceeded(HostTrace trace) => !trace.HasEntries && RelationOf(trace) switch
    {
        Relation.FormerMachineId => true,
        Relation.Namesake => trace.IsConfirmedDead || claim.HasAddressOf(trace.Record!),
        _ => false,
    };

    string? ObjectionTo(HostTrace trace) => RelationOf(trace) switch
    {
        Relation.Own when trace.HasEntries =>
            $"this machine has volumes active under host id {trace.Id}, which host id {self.HostId} would abandon. "
            + $"Start the node with --host-id {trace.Id}.",
        Relation.Sibling when trace.HasEntries && self.HostId == 0 =>
            $"{Describe(trace)} runs on this machine and has volumes active. If that is this node, start it with --host-id {trace.Id}. "
            + "Otherwise specify a host id that 'spm host list' does not show.",
        Relation.Twin when IsInTheWay(trace) =>
            $"{Describe(trace)} has this machine's id, and may be another machine. If this machine is a clone, give it its own id with "
            + "'rm -f /etc/machine-id /var/lib/dbus/machine-id; systemd-machine-id-setup', and its own name and host id. "
            + "If it is that host after a reboot, confirm this with "
            + $"'mkdir -p {Shell.Word(Path.Combine(self.StateDirectory, HostClaim.OwnBootsFolder, $"{trace.Record!.BootId}"))}'.",
        Relation.FormerMachineId when trace.HasEntries =>
            $"the machine id has changed since {Describe(trace)} activated volumes on this machine. Restore it with "
            + $"{RestoreCommand(trace)}; it can be changed when no volume is active. A second node needs its own name and host id.",
        Relation.Namesake when trace.HasEntries || (trace.IsHeld && trace.Id != self.HostId && !IsSucceeded(trace)) =>
            $"{Describe(trace)} has this name, but another machine id. If that is another host, choose another name with --name. "
            + $"If this machine replaces it, run 'spm host confirm-dead {trace.Id} --yes {Shell.Word(self.Name)}' on another host, "
            + $"or restore its machine id here with {RestoreCommand(trace)}.",
        _ => null,
    };

    bool IsInTheWay(HostTrace twin)
    {
        var record = twin.Record!;
        if (self.HostId != 0 && twin.Id != self.HostId)
        {
            // Machines that an operator has given different host ids may share a machine id.
            return twin.HasEntries && record.Name == self.Name;
        }
        // A node that listened on loopback and left nothing behind belongs to no pool of several machines.
        var wasLocal = Uri.TryCreate(record.Url, UriKind.Absolute, out var address) && address.IsLoopback;
        return twin.HasEntries || twin.IsHeld || twin.Id == claim.SavedId || !wasLocal;
    }

    Verdict VerdictFor(int hostId, IReadOnlyList<HostTrace> traces)
    {
        var warnings = new List<string>();
        foreach (var trace in traces.Where(trace => trace.Id != hostId))
        {
            if (trace.HasEntries && (RelationOf(trace) == Relation.Own || trace.Record?.Name == self.Name))
            {
                warnings.Add($"host id {trace.Id} was also this host's and has volumes active, which this node does not serve. "
                    + "When no guest uses them, run "
                    + $"'spm host confirm-dead {trace.Id} --yes {Shell.Word(trace.Record?.Name ?? self.Name)}'");
            }
            else if (trace.Record?.Name == self.Name && !trace.IsHeld)
            {
                warnings.Add($"host id {trace.Id} has the same name. If that host is gone, run 'spm host forget {trace.Id}'");
            }
        }
        return new Verdict(hostId, warnings);
    }

    string Describe(HostTrace trace) => $"{KnownHost.Label(trace.Id, trace.Record!.Name)} at {claim.Self.Show(trace.Record.Url)}";

    static string RestoreCommand(HostTrace trace) => $"'echo {trace.Record!.MachineId:N} > /etc/machine-id'";
}
