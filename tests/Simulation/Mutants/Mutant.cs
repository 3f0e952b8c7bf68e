namespace OvirtSpm.Simulation.Mutants;

/// <summary>The product with one rule broken: in one file, one text, found exactly once, becomes another.</summary>
/// <param name="Rule">What is broken, in the words of the safety rules.</param>
/// <param name="Project">Folder of the one assembly that changes.</param>
/// <param name="IsQuick">Found within a few seeds: part of every test run.</param>
internal sealed record Mutant(
    string Name, string Rule, string Project, string File, string Old, string New, bool IsQuick = false)
{
    /// <summary>Looked for where the network between the hosts fails in parts.</summary>
    public bool Cuts { get; init; }

    /// <summary>Looked for with quick takeover and fencing.</summary>
    public bool Deposes { get; init; }

    /// <summary>Looked for where a host writes an upload in place of the SPM.</summary>
    public bool Uploads { get; init; }

    /// <summary>Looked for where the LUN is reverted, or only seems to be.</summary>
    public bool Reverts { get; init; }

    /// <summary>Looked for where a host returns after it was fenced.</summary>
    public bool WrongFences { get; init; }

    /// <summary>The class of scripted worlds that finds it, instead of a campaign.</summary>
    public string? FoundBy { get; init; }

    public static IReadOnlyList<Mutant> All { get; } =
    [
        new("revert-repaired", "R57: the SPM repairs a reverted LUN from memory",
            "src/Storage/Block", "Spm/PoolWorker.cs",
            "Reverts is not null && await Reverts.RunAsync()", "Reverts is null && await Reverts!.RunAsync()") { Reverts = true },
        new("own-block-trusted", "R57: the block that a commit has written after the revert hides the revert",
            "src/Coordination", "JournalPlace.cs", "version > known && block != log.Unsettled", "version > known") { Reverts = true },
        new("revert-unseen-by-followers", "R57: only a host that writes metadata checks for a revert",
            "src/Storage/Block", "Domain/SharedMetadataRead.cs",
            "if (reverts is not null)", "if (reverts is not null && expected == default)") { Reverts = true },
        new("late-headers-are-a-revert", "R57: two older headers count as a revert, whatever the journal has",
            "src/Storage/Block", "Domain/RevertCheck.cs", " && await domain.Journal.EndsBeforeAsync(known)", "") { Reverts = true },
        new("bad-vote-is-empty", "R29: a vote that cannot be believed is read as 'never voted'",
            "src/Leases", "OnDisk/BallotBlock.cs",
            "return neverUsed || checksum == LeaseCrc.Compute(sector[..ChecksumOffset]) ? RecordError.None : RecordError.WrongChecksum;",
            "vote = neverUsed || checksum == LeaseCrc.Compute(sector[..ChecksumOffset]) ? vote : default; return RecordError.None;"),
        new("deadline-not-read", "R2: the deadline is not read again before a write",
            "src/Coordination", "Hosts/PoolFence.cs",
            "public bool MayWrite() => closedBecause is null && deadlineHolds(margin);",
            "public bool MayWrite() => closedBecause is null;"),
        new("deadline-not-read-after-flush", "R1: acknowledged without reading the deadline after the last flush",
            "src/LvmMetadata", "Store/MetadataWriter.cs",
            "although it may well be there.\n            if (!guard.MayWrite())",
            "although it may well be there.\n            if (guard.Epoch == 0)"),
        new("headers-in-parallel", "R2: the second header is written while the first is under way",
            "src/LvmMetadata", "Store/MetadataWriter.cs",
            "await writing;\n                DiskMemory.Return(memory);\n                // R2: the second header", "// R2: the second header", IsQuick: true),
        new("takeover-at-next-seqno", "R3: a takeover continues with the next sequence number",
            "src/LvmMetadata", "Store/TakeOverRules.cs",
            "version.Seqno + (2 * (UInt128)(epoch - version.Epoch))", "(UInt128)version.Seqno + 1", IsQuick: true),
        new("same-ring-place", "R4: the first text of an epoch goes where the predecessor's next one may be landing",
            "src/LvmMetadata", "Store/MetadataStore.cs",
            "writer.WriteAsync(copies, next, guard, isFirst)", "writer.WriteAsync(copies, next, guard, false)"),
        new("commit-without-epoch", "a takeover's text keeps the tag of the former epoch",
            "src/LvmMetadata", "Edit/VolumeGroupDraft.cs",
            ": [.. tags.Where(tag => !EpochTag.Is(tag)), EpochTag.For(epoch)];",
            ": [.. tags.Where(tag => !EpochTag.Is(tag)), EpochTag.For(From.Epoch ?? epoch)];"),
        new("watchdog-never-armed", "R21: a term begins without arming the watchdog",
            "src/Coordination", "Hosts/DeadlineEnforcer.cs",
            "terms.Add(fence);\n            return Arm(expiresAt);", "terms.Add(fence);\n            return null;"),
        new("watchdog-never-fed", "R21: renewals do not move the watchdog",
            "src/Coordination", "Hosts/DeadlineEnforcer.cs",
            "if (armed.Count > 0)\n            {\n                Arm(expiresAt);", "if (armed.Count > 9)\n            {\n                Arm(expiresAt);"),
        new("release-before-writes-return", "R8: the lease is given back while a write is under way",
            "src/Node", "Roles/SpmRole.Leading.cs",
            "await Task.WhenAny(membership.Guard.EndAsync(fence, membership.ControlArea.WhenControlWritesReturnedAsync), lost);",
            "_ = membership.Guard.EndAsync(fence, membership.ControlArea.WhenControlWritesReturnedAsync);"),
        new("former-life-not-awaited", "R7: a new life of a node does not wait for the writes of the last one",
            "src/Coordination", "Hosts/Membership.cs",
            "return locked = locked || controlArea.TryLockHostId(",
            "return locked = locked || identity.HostId > 0 || controlArea.TryLockHostId("),
        new("maps-not-read", "R10: extents are freed without looking at the activation maps",
            "src/Storage/Block", "Spm/VolumeRemoval.cs",
            "if (users.Count > 0)", "if (users.Count > 1000)"),
        new("refused-removal-left-marked", "C5: a deletion that was refused leaves its mark, and may take effect later",
            "src/Storage/Block", "Spm/VolumeRemoval.cs",
            "await UnmarkAsync(volume, operation);", "await Task.CompletedTask;"),
        new("journal-segment-reused", "R18: a new epoch begins its log in the segment its predecessor was in",
            "src/Formats", "Journal/JournalReading.cs", "return first;", "return Math.Max(last, 1);"),
        new("held-without-limit", "R31: a write behind the end of its volume waits for as long as there is no space",
            "src/DataPath", "HeldWrites.cs",
            "Expire(waiter), null, options.HoldLimit,", "Expire(waiter), null, 3 * options.HoldLimit,"),
        new("open-operations-left", "C8: a new SPM does not bring to an end what the former one left open",
            "src/Node", "Roles/SpmRole.Leading.cs",
            "await (Recover?.Invoke(begun, ending) ?? Task.CompletedTask);", "await Task.CompletedTask;"),
        new("left-behind-entries-stay", "C9: an entry of the activation map whose clearing failed is never looked at again",
            "src/Storage/Block", "Domain/ActivationMaps.cs", "if (!leftBehind)", "if (leftBehind || !leftBehind)"),
        new("asked-again-done-again", "R24: a request that was answered is done again when it arrives again",
            "src/VolumeOps", "RequestDeduplicator.cs",
            "return journal.Find(id) switch", "return (id.IsValid ? default : journal.Find(id)) switch"),
        new("running-read-shared", "R56: a caller gets the result of a read that started before its call",
            "src/Storage/Block", "Domain/SharedMetadataRead.cs",
            "Interlocked.Read(ref readsStarted);", "Interlocked.Read(ref readsStarted) - 1 + gate.CurrentCount;"),
        new("everybody-cut-off-alike", "R32: an SPM that reaches nobody gives the role away although nobody reaches more",
            "src/Node", "Roles/Isolation.cs", "&& view.MostReachedElsewhere > view.Reached;",
            "&& view.MostReachedElsewhere >= 0;") { Cuts = true },
        new("cut-off-host-tries-first", "R32: a host that the others do not reach takes a free lease as soon as anybody",
            "src/Node", "Roles/SpmRole.cs", "health?.Problem is not null || isolation.IsCutOff",
            "health?.Problem is not null") { Cuts = true },
        new("second-header-unchecked", "R34: the term sector is not read between the two headers",
            "src/LvmMetadata", "Store/MetadataWriter.cs", "if (i > 0 && await guard", "if (i > 9 && await guard") { Deposes = true },
        new("nothing-spared", "R35: an interim SPM writes its texts where its predecessor's may be landing",
            "src/LvmMetadata", "Store/MetadataWriter.cs", "i < Spared.Count ?", "i + 9 < Spared.Count ?") { Deposes = true },
        new("interim-term-opens", "R36: an interim SPM agrees to be deposed",
            "src/Storage/Block", "Spm/Terms/TermPlan.cs", "{ Open: not null, Spared: null };", "{ Open: not null };") { Deposes = true },
        new("inherited-mark-trusted", "R36: the mark of an earlier generation counts for the build that has copied it",
            "src/Leases", "OnDisk/LeaderRecord.cs", "Unused1 == MarkBase + OwnerGeneration;", "Unused1 > MarkBase;") { Deposes = true },
        new("deposed-counts-as-over", "R37: a deposed SPM's vote ends its term although it is not released",
            "src/Leases", "Resource/ResourceLease.Deposed.cs", "version && vote.IsReleased))", "version))") { Deposes = true },
        new("answering-host-fenced", "R38: a host is fenced although its machine answers",
            "src/Storage/Block", "Spm/HostFencing.cs", "== HostSign.Answers)", "== (HostSign)9)") { Deposes = true },
        new("agent-believed", "R39: the agent's word is taken although the host gives signs of life",
            "src/Storage/Block", "Spm/HostFencing.cs", "if (sign is not null)", "if (sign is { Length: 0 })") { Deposes = true },
        new("every-boot-void", "R40: a fenced host's entries stay void in its later boots",
            "src/Formats", "SpmVolume/HostActivations.cs", " && sector.Owner.BootId == boot ?", " ?") { Deposes = true },
        .. PowerMutants.All,
        new("found-off-powered-on", "R39: a host that was found off is powered on",
            "src/Storage/Block", "Spm/HostFencing.cs", "if (found.WasOff)", "if (found.WasOff && found.Detour is [])")
        {
            WrongFences = true,
        },
        new("fenced-boot-serves-on", "R40: a boot that has read its own tag keeps serving its volumes",
            "src/Storage/Block", "Activation/FencedBootWatch.cs", "await activator.Shutdown.DropFencedAsync()",
            "await maps.IsFencedAsync()",
            IsQuick: true) { WrongFences = true },
        new("renewal-gap-ignored", "R40: a host does not look for a late tag after a gap in its renewals",
            "src/Storage/Block", "Activation/FencedBootWatch.cs", "< 3 * keeper.Timing.IoTimeout", "< 0 * keeper.Timing.IoTimeout")
        {
            WrongFences = true,
        },
        new("fenced-renewal-unnoticed", "R40: the SPM neither reports nor tells a fenced boot that renews",
            "src/Storage/Block", "Spm/FencedRenewals.cs", ".CompareTo(last) > 0", ".CompareTo(last) < 0") { WrongFences = true },
        new("fenced-boot-leads", "R40: a fenced boot becomes the SPM",
            "src/Node", "Roles/SpmRole.cs", ": pool.WhyUnfit;", ": null;") { WrongFences = true },
        new("clean-up-fences", "R38: the recovery of an interrupted operation fences the host that blocks it",
            "src/Storage/Block", "Spm/BlockStoragePool.cs",
            "imager, HostNameAsync,", "imager, async id => $\"{await Claims.TryFenceAsync(id)}\",") { Deposes = true },
        new("deposed-spm-reads", "R34: an SPM reads a disk without confirming its term",
            "src/Coordination", "Hosts/PoolFence.cs",
            "if (await ConfirmTermAsync() is { } why)", "if (Epoch == 0 && await ConfirmTermAsync() is { } why)") { Deposes = true },
        new("trim-without-entry", "R13: free extents are discarded without an entry in the activation map",
            "src/Storage/Block", "Spm/ScratchExtents.cs",
            "await write(Volume", "await maps.SetAsync(slot, ActivationMode.Inactive, generation()); await write(Volume")
        {
            Deposes = true,
        },
        new("listed-slot-reused", "R48: a new volume gets the slot of an SPM that died in a trim",
            "src/Storage/Block", "Spm/VolumeTable.cs", ".Concat(listed)", ".Concat(listed.Take(0))") { Deposes = true },
        new("saved-host-id-trusted", "R48: a forgotten host reuses its saved host id, whichever machine the record names",
            "src/Coordination", "Hosts/HostIdOwnership.cs",
            "? record.MachineId == self.MachineId", "? record.Host == self.HostId") { Deposes = true },
        new("delegate-without-entry", "R55: a host writes an upload without an entry in its activation map",
            "src/Storage/Block", "Hosting/DelegatedLun.cs",
            "SlotHold.TryTakeAsync(maps, slot, generation)", "Task.FromResult<IAsyncDisposable?>(Stream.Null)") { Uploads = true },
        new("delegate-without-confirmation", "R55: a host writes an upload without asking whether it is still open",
            "src/Api", "Channels/DelegatedUpload.cs", "await ask(DelegationSteps.Confirm);", "await Task.CompletedTask;")
        {
            Uploads = true,
        },
    ];

    public override string ToString() => Name;
}
