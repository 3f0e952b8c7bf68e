using OvirtSpm.Formats;
using OvirtSpm.LvmMetadata.OnDisk;
using OvirtSpm.Storage.Block.Domain.Encryption;

namespace OvirtSpm.Storage.Block.Spm.Devices;

/// <summary>
/// Adds a device to the domain: writes its label, then commits the metadata that lists it. A retry reuses a device that a crash left
/// labeled.
/// </summary>
sealed class DeviceAddition(SpmTerm term, IChoice choice, HostViews? hosts = null)
{
    public async Task<AddDeviceReply> AddAsync(AddDeviceRequest request)
    {
        var others = term.Domain.Lun.Others;
        var device = others.Open(request.Path);
        try
        {
            var reply = await AddAsync(device, request.Force);
            var warnings = await others.EncryptionWarningsAsync();
            return warnings is [] ? reply : reply with { Warnings = warnings };
        }
        finally
        {
            others.Release(device);
        }
    }

    async Task<AddDeviceReply> AddAsync(ILun device, bool force)
    {
        var group = term.Worker.Current;
        var label = await NewPhysicalVolume.ReadLabelAsync(device.Metadata);
        if (label is not null && group.PhysicalVolumes.FirstOrDefault(pv => pv.Uuid == label.PvUuid) is { } there)
        {
            return await AlreadyAsync(device, label, there);
        }
        RefuseUnfit(device, group);
        var (made, problem) = await NewPhysicalVolume.PrepareAsync(
            device.Metadata, group.Uuid, LvmUuid.FromRandomBytes(RandomIdentity.Bytes(choice, LvmUuid.Length)), group.ExtentSizeBytes, DomainLimits.MetadataAreaBytes,
            wipe: false);
        if (made is null)
        {
            await LuksHeader.RefuseLockedAsync(device);
            throw Refusal.Conflict(
                $"{device.Path}: {problem}. Nothing was written. Specify another device or, if its data is not needed, erase it first " +
                "(wipefs -a; pvremove for a member of a volume group; blkdiscard --zeroout for what these leave).");
        }
        // R8: register the device before the first write, so that waits for writes in flight cover it.
        term.Domain.Lun.Others.Join(made.Uuid, device);
        if (!await WriteAsync(made))
        {
            throw Refusal.NotLeader(
                $"{device.Path} was not added: this host stopped being SPM. Try again; the next SPM resumes where this one stopped.");
        }
        var hint = term.Domain.Lun.Others.SharedNameOf(device.Path);
        await (force || hosts is null ? Task.CompletedTask : RequireSeenAsync(hosts, device, made, hint));
        var result = await term.Worker.SubmitAsync(
            $"add device {Path.GetFileName(device.Path)}", draft => Add(draft, made, device.Path, hint));
        if (result is not PoolResult.Done done)
        {
            throw PoolRefusals.Of(result, $"{device.Path} was not added", group);
        }
        await ForgetNoteAsync(device);
        // Hosts open the LUN when they read the metadata. One that does not answer now does so later.
        await Task.WhenAny(hosts?.OfRunningAsync(new(), "") ?? Task.CompletedTask);
        return Reply(device, made.Uuid, done.Edit is EditOutcome.Done, done.Group);
    }

    /// <summary>
    /// Requires every running host to find the new label, which proves that it sees the same LUN. Otherwise erases the label.
    /// </summary>
    async Task RequireSeenAsync(HostViews views, ILun device, NewPhysicalVolume made, string hint)
    {
        var what = $"{device.Path} was not added";
        try
        {
            foreach (var view in await views.OfRunningAsync(new DeviceViewRequest($"{made.Uuid}", hint), what))
            {
                view.Require(made.Uuid, hint, made.Extents.DeviceBytes, what);
            }
        }
        catch (Refusal unseen)
        {
            using var entry = term.Fence.Enter();
            await NewPhysicalVolume.EraseAsync(device.Metadata, made.Uuid, term.Fence);
            term.Domain.Lun.Others.Leave(made.Uuid);
            throw new Refusal(unseen.Code, $"{unseen.Message} --force adds it regardless.");
        }
    }

    async Task<bool> WriteAsync(NewPhysicalVolume made)
    {
        using var entry = term.Fence.Enter();
        return await made.WriteAsync(term.Fence);
    }

    async Task<AddDeviceReply> AlreadyAsync(ILun device, PvLabel label, PhysicalVolume there)
    {
        if (there.Index == 0)
        {
            throw Refusal.Conflict($"{device.Path} is the first device of this domain.");
        }
        if (device.SizeBytes < there.ExtentStartBytes + there.ExtentCount * term.Worker.Current.ExtentSizeBytes)
        {
            throw Refusal.Damaged($"{device.Path} has the label of {there.SectionName} of this domain, but has only {device.SizeBytes} bytes. Nothing was changed.");
        }
        await ForgetNoteAsync(device);
        term.Domain.Lun.Others.Join(label.PvUuid, device);
        return Reply(device, label.PvUuid, added: false, term.Worker.Current);
    }

    /// <summary>
    /// Erases the note that distinguishes a half-added device from a member of another group. It is obsolete once the commit is durable.
    /// </summary>
    async Task ForgetNoteAsync(ILun device)
    {
        try
        {
            using var entry = term.Fence.Enter();
            if (await NewPhysicalVolume.ReadLabelAsync(device.Metadata) is { } label)
            {
                await NewPhysicalVolume.ForgetNoteAsync(device.Metadata, term.Domain.Group.Uuid, label, term.Fence);
            }
        }
        catch (IOException)
        {
            // The device has been added regardless, and repeating the request erases the note.
        }
    }

    void RefuseUnfit(ILun device, VolumeGroup group)
    {
        var lun = term.Domain.Lun;
        var why = device.SectorSize != lun.SectorSize ? $"it has {device.SectorSize}-byte sectors, but the domain uses {lun.SectorSize}"
            : group.PhysicalVolumes.Length >= DomainLimits.MaximumDevices
                ? $"the domain has {group.PhysicalVolumes.Length} devices, the maximum that oVirt supports"
            : null;
        if (why is not null)
        {
            throw Refusal.Conflict($"{device.Path} was not added: {why}. Nothing was written.");
        }
    }

    /// <summary>Adds the physical volume and its entry in the domain's tags to the same draft.</summary>
    public static EditOutcome Add(VolumeGroupDraft draft, NewPhysicalVolume made, string path, string? hint = null)
    {
        if (draft.PhysicalVolumes.Any(pv => pv.Uuid == made.Uuid))
        {
            return new EditOutcome.AlreadyThere(made.Extents.Count);
        }
        if (DomainMetadata.TryParse(draft.Tags, out var before, out var where) is var error && error != DomainError.None)
        {
            return new EditOutcome.Refused($"the domain metadata in the tags is not valid: {Explanation.Of(error, where)}");
        }
        var after = before! with { PhysicalVolumes = Described(before.PhysicalVolumes, draft.PhysicalVolumes, made, path) };
        if (after.Problem() is { } problem)
        {
            return new EditOutcome.Refused(problem);
        }
        // Change the tags first, because that is the step that can be refused.
        return draft.ReplaceVgTags(before.ToTags(), after.ToTags()) is EditOutcome.Refused refused
            ? refused
            : draft.AddPhysicalVolume(made.Uuid, hint ?? path, made.Extents);
    }

    static EquatableList<PhysicalVolumeEntry> Described(IEnumerable<PhysicalVolumeEntry> known, IEnumerable<PhysicalVolume> there, NewPhysicalVolume made, string path) =>
        [.. known, new PhysicalVolumeEntry(NameOf(path), made.Uuid.ToString(), 0, made.Extents.Count, there.Sum(pv => pv.ExtentCount))];

    /// <summary>The LUN's name in the form that oVirt's tags require.</summary>
    public static string NameOf(string path) => Path.GetFileName(path).Replace(',', '_');

    AddDeviceReply Reply(ILun device, LvmUuid pv, bool added, VolumeGroup group) => new(
        device.Path, pv.ToString(), added, device.SizeBytes, group.TotalExtents * group.ExtentSizeBytes, term.Domain.Devices.FreeExtents(group) * group.ExtentSizeBytes, group.Seqno);
}
