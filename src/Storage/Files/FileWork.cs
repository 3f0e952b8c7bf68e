using OvirtSpm.Formats;
using OvirtSpm.Leases;
using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Storage.Files;

/// <summary>Image operations on files. File locks hold the volumes (F2), and renames change them (F1).</summary>
sealed class FileWork(FileTerm term, FileSpace space, VolumeUses uses, Membership membership, TimeProvider clock, IChoice choice)
    : ImageWork(term.Journal, term.Fence, choice)
{
    /// <summary>The unit to which sizes are rounded. Files themselves grow on demand.</summary>
    public const long StepBytes = 1 << 20;

    public override long ExtentBytes => StepBytes;

    public override SpaceTags Rules => term.Settings.Space;

    public override IReadOnlyList<VolumeInfo> Volumes => term.Volumes.All;

    public FileSpace Space => space;

    public WriteProtection Protection { get; } = new(term.Share);

    public required Func<VolumeInfo, Task> Remove { get; init; }

    public override VolumeInfo Find(string reference) => term.Volumes.Find(reference);

    public override VolumeInfo? Find(Guid volume) => term.Volumes.Find(volume);

    public override async Task RefreshAsync(VolumeInfo volume)
    {
        // A duplicated volume can be evaluated only by reading the whole domain.
        if (term.Volumes.File(volume.Uuid) is not { } file || file.Info.Has(VolumeProblemKind.SharedSlot))
        {
            return;
        }
        var folders = await Task.WhenAll(file.Folders.Select(async folder => new ImageFolder(folder, await term.Share.ListAsync($"{DomainFiles.Images}/{folder}", VolumeText.Suffix) ?? [])));
        if (FileCatalogue.Read(term.Domain.Uuid, folders).FirstOrDefault(now => now.Uuid == volume.Uuid) is { } read)
        {
            term.Volumes.Put(read);
        }
    }

    /// <summary>Rereads an image directory after a volume was created in it.</summary>
    public async Task ReadFolderAsync(string folder)
    {
        if (await term.Share.ListAsync($"{DomainFiles.Images}/{folder}", VolumeText.Suffix) is { } entries)
        {
            term.Volumes.Put(folder, FileCatalogue.Read(term.Domain.Uuid, [new ImageFolder(folder, entries)]));
        }
    }

    /// <summary>Rereads a volume after a change. A failure ends the term, because acting on the stale state would be unsafe.</summary>
    async Task RereadAsync(VolumeInfo volume, string what)
    {
        try
        {
            await RefreshAsync(volume);
        }
        catch (IOException failed)
        {
            throw term.EndAsUnknown(what, failed);
        }
    }

    public override async Task<IAsyncDisposable> HoldAsync(IReadOnlyList<VolumeInfo> volumes)
    {
        var holds = new Holds(this);
        try
        {
            var most = FileSpace.MaxBytes(
                volumes.Max(volume => volume.Slot.IsFlatCow() ? DomainLimits.LargestDiskBytes : volume.Slot?.CapacityBytes ?? 0));
            foreach (var volume in volumes)
            {
                if (!uses.TryHold(volume.Uuid))
                {
                    throw Refusal.Conflict(
                        $"volume {volume.Name} is in use on the SPM's host; stop its guest or deactivate it first, or see 'spm task list'. "
                        + "To export or copy a running guest's disk, use a snapshot of it.");
                }
                var mine = VolumeUser.Of(membership, volume.Uuid, VolumeUse.Work);
                holds.Add(mine);
                var others = await uses.PutAsync(mine);
                await RefuseUsedAsync(volume, others);
                if (volume.Has(VolumeProblemKind.NoFile))
                {
                    continue; // there is no file to lock
                }
                await Protection.LiftAsync(
                    term.Volumes.File(volume.Uuid) ?? throw Refusal.NotFound($"volume {volume.Name} was deleted meanwhile."));
                // R45: a merge appends to a fragmented image, however long its file is.
                holds.Add(space.TryHold(volume.Name, most + await LengthAsync(volume)) ?? throw Refusal.Conflict(
                    $"volume {volume.Name} is open in a program on one of the "
                        + $"hosts{(others.Count > 0 ? $"; {await NameAsync(others[0].HostId)} had it active" : "")}. Stop that program. "
                        + "If its host is down, the server releases the file within its lease time, usually 90 s."));
                holds.Locked.Add(volume.Uuid);
                foreach (var former in others)
                {
                    // The entry is stale: its host is gone, and no program has the file locked.
                    await uses.RemoveAsync(former);
                }
                await RefreshAsync(volume);
            }
            return holds;
        }
        catch
        {
            await holds.DisposeAsync();
            throw;
        }
    }

    public override async Task<IReadOnlyList<int>> UsersAsync(VolumeInfo volume) =>
    [
        .. (await uses.AllAsync()).Where(user => user.Volume == volume.Uuid && user.Use != VolumeUse.Work).Select(user => user.HostId)
            .Where(host => membership.Keeper?.Hosts.Find(host)?.State is null or HostState.Live or HostState.Unknown or HostState.Unreadable),
    ];

    public override ImageLayer Layer(VolumeInfo volume) => LayerOf(volume) with
    {
        Path = term.Volumes.File(volume.Uuid)?.Path,
        PunchesHoles = volume.Slot is { Format: VolumeFormat.Raw, Allocation: VolumeAllocation.Sparse } && term.Share.CanPunchHoles,
    };

    public override async Task<string?> VersionAsync(IReadOnlyList<VolumeInfo> chain)
    {
        var files = await Task.WhenAll(chain.Select(volume => space.VersionAsync(volume.Name)));
        return files.Contains(null) ? null : $"{term.Domain.Uuid} {string.Join(' ', files)}";
    }

    public static ImageLayer LayerOf(VolumeInfo volume)
    {
        var slot = volume.Slot ?? throw Refusal.Conflict($"volume {volume.Name} has no valid metadata.");
        // A merge may grow a qcow2 parent beyond its own capacity. The real limit was set when the file was opened.
        var bytes = slot.Format == VolumeFormat.Raw ? slot.CapacityBytes : CowSizes.LargestCapacityBytes;
        return new ImageLayer(volume.Name, slot.Format, bytes, [FileSpace.Whole(volume.Name, bytes)], slot.HasParent);
    }

    protected override async Task<string?> TruncationAsync(VolumeInfo volume) =>
        term.Volumes.File(volume.Uuid) is { } file ? await ShareCheck.TruncationAsync(term.Domain.Storage, file) : null;

    public override Task RefuseCoveredAsync(VolumeInfo volume) =>
        term.Volumes.File(volume.Uuid) is { } file ? ForeignOverlay.RefuseAsync(term.Domain.Storage, file) : Task.CompletedTask;

    public override Task<long?> RawCapacityAsync(VolumeInfo volume) => RawCapacityAsync(term.Share, term.Volumes.File(volume.Uuid));

    public static async Task<long?> RawCapacityAsync(IShare share, FileVolume? file) =>
        file is not null && await share.StatAsync(file.Path) is { } data ? RawSize.OfFile(data.SizeBytes) : null;

    public override async Task<VolumeInfo> GrowRawAsync(VolumeInfo volume, long capacityBytes)
    {
        Fenced(volume.Name);
        if (await LengthAsync(volume) < capacityBytes)
        {
            await space.ResizeAsync(volume.Name, capacityBytes);
        }
        return await WriteSlotAsync(
            volume, slot => (slot with { CapacityBytes = Math.Max(slot.CapacityBytes, capacityBytes) }).WithNextGeneration());
    }

    public override IDisposable Promise(SpacePromise promise, string what) => term.SpaceRules.Promise(promise, what);

    /// <summary>
    /// F1: replaces the metadata file by a rename. A template also has one in each derived disk's directory; the one in its own directory
    /// is authoritative.
    /// </summary>
    public override async Task<VolumeInfo> WriteSlotAsync(VolumeInfo volume, Func<VolumeSlot, VolumeSlot> change)
    {
        var file = term.Volumes.File(volume.Uuid) ?? throw Refusal.NotFound($"volume {volume.Name} was deleted meanwhile.");
        var next = change(file.Info.Slot ?? throw Refusal.Conflict($"volume {volume.Name} has no valid metadata."));
        if (VolumeText.TryWrite(next, out var text) is var error && error != SlotError.None)
        {
            throw Refusal.Conflict($"cannot change volume {volume.Name}: {Explanation.Of(error, "")}.");
        }
        if (file.Info.Has(VolumeProblemKind.SharedSlot))
        {
            throw Refusal.Conflict(
                $"cannot change volume {volume.Name}: {string.Join("; ", file.Info.Problems.Select(problem => problem.Text))}.");
        }
        var what = $"volume {volume.Name} was not changed";
        foreach (var folder in file.Folders)
        {
            await term.ReplaceAsync(FileVolume.PathIn(folder, volume.Name) + VolumeText.Suffix, text, what);
        }
        await RereadAsync(volume, what);
        return Find(volume.Name);
    }

    /// <summary>Only checks the free space, because the file grows as it is written.</summary>
    public override async Task ExtendAsync(VolumeInfo volume, long bytes)
    {
        var (free, growth) = ((await term.Share.SpaceAsync()).FreeBytes, bytes - await LengthAsync(volume));
        if (growth <= MaintenanceSpace.ToleranceBytes)
        {
            // F4: a merge that only overwrites clusters frees space, so it must work when there is none.
            if (free < growth)
            {
                await term.Reserve.ReleaseAsync();
            }
            return;
        }
        if (bytes - volume.AllocatedBytes > free)
        {
            throw Refusal.NoSpace($"volume {volume.Name} needs {SizeText.Format(bytes - volume.AllocatedBytes)} more, "
                + $"but the file system has {SizeText.Format(free)} free. Delete volumes, or enlarge it.");
        }
        MaintenanceSpace.Require(await SpaceAsync(), growth, $"volume {volume.Name} was not extended");
    }

    public override async Task<PoolSpace> SpaceAsync() => FileSpaceRules.Of(await term.Share.SpaceAsync(), Rules, promisedBytes: 0);

    public override Task CopyAboveReserveAsync(Func<CancellationToken, Task> copy, CancellationToken stop) =>
        new WatchedCopy(SpaceAsync, clock).RunAsync(copy, stop);

    /// <inheritdoc cref="WatchedCopy.FillAboveReserveAsync"/>
    public Task FillAboveReserveAsync(Func<CancellationToken, Task> fill, CancellationToken stop) =>
        new WatchedCopy(SpaceAsync, clock) { KeepsMargin = HasWritersAsync }.FillAboveReserveAsync(fill, stop);

    /// <summary>R46: refuses a new disk that would take the margin of running guests.</summary>
    public async Task RequireMarginAsync(long bytes, string what)
    {
        if (bytes > MaintenanceSpace.ToleranceBytes && await SpaceAsync() is var now && bytes > now.MaintenanceBytes
            && await HasWritersAsync())
        {
            MaintenanceSpace.Require(now, bytes, what);
        }
    }

    async Task<bool> HasWritersAsync() => (await uses.AllAsync()).Any(user => user.Writes);

    async Task<long> LengthAsync(VolumeInfo volume) =>
        (await term.Share.StatAsync(term.Volumes.File(volume.Uuid)!.Path))?.SizeBytes ?? 0;

    public override async Task ReduceAsync(VolumeInfo volume, long bytes)
    {
        if (await term.Share.StatAsync(term.Volumes.File(volume.Uuid)!.Path) is { } there && there.SizeBytes > bytes)
        {
            await space.ResizeAsync(volume.Name, bytes);
        }
        await RefreshAsync(volume);
    }

    public override Task<VolumeInfo> SetParentAsync(VolumeInfo volume, Guid parent) =>
        WriteSlotAsync(volume, slot => slot with { Parent = parent });

    public override Task MarkPartAsync(VolumeInfo volume, Guid? of) => WriteSlotAsync(volume, slot => slot.WithPartOf(of));

    public override Task DeleteAsync(VolumeInfo volume) => Remove(volume);

    public override Task<JournalRecord.Begun> BeginAsync(OperationKind kind, RequestId? request, VolumeInfo volume, long toBytes = 0) => term.BeginAsync(kind, request, volume.Uuid, 0, toBytes);

    /// <summary>Fails if a host that may be alive has the volume active. For other hosts, the file lock decides.</summary>
    async Task RefuseUsedAsync(VolumeInfo volume, IReadOnlyList<VolumeUser> users)
    {
        // Only an SPM writes Work entries, so any other host's is from an earlier term.
        foreach (var user in users.Where(user => user.Use != VolumeUse.Work))
        {
            if (membership.Keeper?.Hosts.Find(user.HostId) is { State: HostState.Live or HostState.Unknown or HostState.Unreadable } host && host.Generation == user.Generation)
            {
                throw Refusal.Conflict($"volume {volume.Name} is active on {await NameAsync(user.HostId)}. {Advice.FreeVolume}");
            }
        }
    }

    async Task<string> NameAsync(int hostId) => KnownHost.Label(hostId, (await membership.ReadRecordAsync(hostId))?.Name);

    sealed class Holds(FileWork work) : IAsyncDisposable
    {
        readonly List<VolumeUser> entries = [];
        readonly List<IDisposable> files = [];

        public List<Guid> Locked { get; } = [];

        public void Add(VolumeUser entry) => entries.Add(entry);

        public void Add(IDisposable file) => files.Add(file);

        public async ValueTask DisposeAsync()
        {
            // R13: keep the locks until all writes have completed.
            await work.Space.WhenWritesReturnedAsync();
            files.ForEach(file => file.Dispose());
            await work.ProtectAsync(Locked);
            foreach (var entry in entries)
            {
                try
                {
                    await work.Uses.RemoveAsync(entry);
                }
                catch (IOException)
                {
                    // The file is unlocked, and the next takeover removes the leftover entry.
                }
                work.Uses.Release(entry.Volume);
            }
        }
    }

    VolumeUses Uses => uses;

    /// <summary>Write-protects the given volumes that are parents or templates.</summary>
    async Task ProtectAsync(IEnumerable<Guid> volumes)
    {
        try
        {
            await Protection.SetAsync(volumes.Select(term.Volumes.File).OfType<FileVolume>()
                .Where(file => MayWrite() && (file.Info.Slot?.Role == VolumeRole.Shared || ChildrenOf(file.Info).Count > 0)));
        }
        catch (IOException)
        {
            // The next activation sets the protection.
        }
    }
}
