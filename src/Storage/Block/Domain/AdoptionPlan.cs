using System.Collections.Immutable;
using OvirtSpm.Node.Offline;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>What adopting an oVirt domain adds to it, in a single commit.</summary>
/// <param name="Place">The free extent that becomes the volume <c>spm</c>.</param>
/// <param name="OffsetBytes">The offset of that extent on the LUN.</param>
/// <param name="Notes">Warnings to show to the operator beforehand.</param>
sealed record AdoptionPlan(StorageDomain Domain, Placement Place, long OffsetBytes, ImmutableArray<string> Tags, ImmutableArray<string> Notes)
{
    /// <summary>The move that frees <see cref="Place"/> in an earlier commit; null if the first device has room.</summary>
    public MailboxMove? Move { get; init; }

    /// <exception cref="Refusal">The domain cannot be adopted in its current state.</exception>
    public static async Task<AdoptionPlan> CreateAsync(StorageDomain domain, AdoptionOptions options)
    {
        if (!PoolTags.AreValidTimeouts(options.IoTimeoutSeconds, options.WatchdogTimeoutSeconds))
        {
            throw Refusal.Invalid("the io timeout must be 1 to 255 s and the watchdog timeout 0 to 3600 s; oVirt uses 10 and 60.");
        }
        var (group, what) = (domain.Group, $"{domain.Lun.Path}: domain {domain.Uuid} cannot be adopted");
        if (domain.Description.Version != DomainLimits.Version)
        {
            throw Refusal.Conflict(
                $"{what}: it is version {domain.Description.Version}. Upgrade it to version {DomainLimits.Version} in oVirt first; " +
                "until then it is read-only.");
        }
        if (group.ExtentSizeBytes != DomainLimits.ExtentBytes)
        {
            throw Refusal.Conflict(
                $"{what}: its extent size is {group.ExtentSizeBytes} bytes, but oVirt uses {DomainLimits.ExtentBytes}, so another " +
                "program created it. Only domains with oVirt's layout can be adopted.");
        }
        if (group.Tags.FirstOrDefault(PoolTags.IsOurs) is { } ours)
        {
            // The activation maps and the journal were lost with that volume, so ovirt-spm hosts may still have volumes active.
            throw Refusal.Damaged(
                $"{what}: its tag {ours} shows that it was adopted before, but its volume 'spm' is missing. Restore that volume with " +
                "'spm metadata restore' or, if no host serves a volume of the domain, remove the ovirt-spm tags with vgchange --deltag.");
        }
        var read = await domain.Lun.ReadGroupAsync();
        if (read.WriteProblem is { } problem)
        {
            throw Refusal.Conflict($"{what}: {problem}.");
        }
        if (read.Copies.Count(copy => copy.State is not CopyState.Ignored) < 2)
        {
            throw Refusal.Conflict(
                $"{what}: writing requires two active metadata copies on its device (R5). oVirt creates two: " +
                "enable them with pvchange --metadataignore n.");
        }
        // Allocate on the first device, like the SPM lease.
        var trial = new VolumeGroupDraft(group, pv => pv.Index == 0);
        var move = trial.FreeExtents == 0 ? MailboxMove.Plan(domain) : null;
        if (move is not null)
        {
            trial.Remove(SpecialVolumes.Outbox.Name);
        }
        switch (trial.CreateLinear(SpecialVolumes.Spm.Name, LvmUuid.FromRandomBytes(new byte[LvmUuid.Length]), 1, [], DateTimeOffset.UnixEpoch, "plan"))
        {
            case EditOutcome.Done:
                break;
            case EditOutcome.NoSpace:
                throw Refusal.NoSpace($"{what}: the volume 'spm' needs one free extent of {DomainLimits.ExtentBytes >> 20} MiB, "
                    + "and no device that this host sees has one. Delete a volume or add a LUN first.");
            case var other:
                throw Refusal.Conflict($"{what}: {(other is EditOutcome.Refused refused ? refused.Reason : $"{other}")}.");
        }
        var place = trial.Find(SpecialVolumes.Spm.Name)!.Segments[0].Areas[0];
        var pool = new PoolTags(0, options.IoTimeoutSeconds, options.WatchdogTimeoutSeconds, NotForOvirt: false);
        return new AdoptionPlan(
            domain, new Placement(place.PvIndex, place.StartExtent), group.PhysicalVolumes[0].ExtentStartBytes + (place.StartExtent * group.ExtentSizeBytes),
            pool.ToTagsWithoutEpoch(), [.. Warnings(domain, options, move)]) { Move = move };
    }

    static IEnumerable<string> Warnings(StorageDomain domain, AdoptionOptions options, MailboxMove? move)
    {
        if (move is not null)
        {
            yield return "the first LUN is full, so oVirt's mailbox volume 'outbox' is moved to "
                + $"{domain.Devices.PathOf(domain.Group.PhysicalVolumes[move.To.PvIndex])}. That LUN cannot be removed afterwards.";
        }
        if (options.WatchdogTimeoutSeconds > 0)
        {
            // sanlock does not record its watchdog timeout on the LUN, so a mismatch cannot be detected.
            yield return
                $"the watchdog timeout of {options.WatchdogTimeoutSeconds} s must match sanlock's on every host that uses this domain " +
                "(watchdog_fire_timeout in sanlock.conf; 60 s by default): otherwise a host is considered dead before it is reset.";
        }
        if (domain.Description.Pool is { } pool)
        {
            yield return
                $"it is attached to the oVirt data center {pool}: put it into maintenance and detach it there. " +
                "While an oVirt host is in the domain, no ovirt-spm host becomes SPM (R23).";
        }
        var unfinished = domain.Group.LogicalVolumes.Where(lv => !SpecialVolumes.IsSpecial(lv.Name))
            .Count(lv => VolumeTags.Parse(lv.Tags, out _) is { Initializing: true } or { Removal: not RemovalMark.None });
        if (unfinished > 0)
        {
            yield return
                $"{unfinished} volumes were partially created or deleted by oVirt; " +
                "they are left unchanged, and 'spm domain check' lists them.";
        }
    }
}
