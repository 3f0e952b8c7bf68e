namespace OvirtSpm.Workflows.Backups;

/// <summary><c>spm guest restore --in-place</c>: gives a stopped guest the disks, definition and firmware of a backup.</summary>
/// <remarks>
/// The guest's record blocks starts from before the first disk is replaced until the archive is stored, so the guest never runs on a
/// mixture. A new volume's UUID ends with a key of that attempt, by which a repetition recognizes the disks that are complete.
/// </remarks>
sealed class RestoreInPlace(WorkflowContext context, GuestSource source)
{
    readonly string uuid = $"{source.Archive.Definition.Uuid}";
    GuestArchive archive = source.Archive;
    string name = source.Archive.Definition.Name;
    List<RestoreTarget> domains = [];
    string? key;

    /// <param name="url">The node of a domain that the user has named, which then takes the disks that are gone.</param>
    public async Task<DefinitionReply> RunAsync(string? url)
    {
        var silent = await ReadDomainsAsync(url);
        await using var node = context.Connect(domains[0].Url!);
        if (await node.FindGuestAsync(uuid) is not { } guest)
        {
            await RequireLostAsync(node, silent);
            context.Warn($"the pool has neither guest '{name}' nor its disks, so it is restored as without --in-place");
            return await new GuestRestore(context, source, copyName: null).RunAsync(url);
        }
        RequireNamed(guest);
        await using var claim = new RestoreClaim(context, node.Address, uuid);
        guest = await claim.TakeAsync();
        if (guest.Name != name)
        {
            context.Note($"guest '{guest.Name}' was named '{name}' in that backup, and keeps its present name");
            name = guest.Name;
            archive = archive with { Definition = RenamedDefinition.Of(archive.Definition, name) };
        }
        await source.VerifyAsync();
        List<string> kept = [];
        if (guest.State == DefinitionReply.Moving)
        {
            kept.AddRange(await BeginAsync(node, claim));
            await EndUploadsAsync();
        }
        // Verifying may have taken hours.
        silent = await ReadDomainsAsync(url);
        var steps = archive.Disks.Select(disk => (Disk: disk, Plan: PlanOf(disk, silent, guest))).ToList();
        await RefuseSharedDisksAsync(steps.Select(step => step.Plan).OfType<RestorePlan.Replace>());
        await RequireSpaceAsync(steps, url);
        if (key is null)
        {
            kept.AddRange(await BeginAsync(node, claim));
        }
        try
        {
            claim.IsSettled = false;
            guest = await ReplaceAsync(node, claim, steps, url, guest);
            claim.IsSettled = true;
        }
        catch (Exception)
        {
            context.Note($"guest '{name}' cannot start until you repeat the command");
            throw;
        }
        await source.DefineAsync(node, guest);
        return guest with { Kept = [.. kept.Concat(guest.Kept ?? []).Distinct()] };
    }

    /// <summary>A name in a backup may be free by now, or belong to another guest.</summary>
    void RequireNamed(DefinitionReply guest)
    {
        var typed = source.Asked.Guest;
        if (guest.Name == typed || Guid.TryParse(typed, out var id) && id == guest.Uuid)
        {
            return;
        }
        throw Refusal.Conflict($"the backup of '{typed}' belongs to the guest that is now named '{guest.Name}'. Nothing was changed. "
            + $"To roll '{guest.Name}' back, run {source.CommandFor(guest.Name, "--in-place")}. {CopyAdvice}");
    }

    string CopyAdvice => $"To restore a copy, run {source.CommandFor(uuid, "--name NAME")}.";

    /// <exception cref="Refusal">The guest may still exist without a record here, or another guest has its name.</exception>
    async Task RequireLostAsync(NodeClient node, string? silent)
    {
        var absence = $"the pool has no guest '{name}' with UUID {uuid}";
        if (silent is not null)
        {
            throw Refusal.NotFound($"{absence}, but domain '{silent}' does not respond. If it is lost, detach it or omit --in-place.");
        }
        var tops = domains.SelectMany(domain => domain.Volumes).Where(VolumePart.IsTop).ToList();
        var writable = PortableXml.WritableReferences(archive.Definition);
        if (writable.Any(disk => tops.Exists(top => disk.HasIdentity(top.Image, top.Disk))))
        {
            throw Refusal.NotFound($"{absence}. If libvirt has it, run 'spm guest register {Shell.Name(uuid)}' first; otherwise omit "
                + $"--in-place. {CopyAdvice}");
        }
        if (await node.FindGuestAsync(name) is not null)
        {
            throw Refusal.NotFound($"{absence}, and another guest has that name. {CopyAdvice}");
        }
    }

    /// <returns>The name of a domain that does not respond.</returns>
    async Task<string?> ReadDomainsAsync(string? url)
    {
        var chosen = url is null ? null : await RestoreTarget.ReadAsync(context, null, url, wait: false);
        var others = await RestoreTarget.OthersAsync(context, chosen);
        domains = [.. others.Select(other => other.Value).Prepend(chosen).OfType<RestoreTarget>().Where(domain => !domain.IsLocal)];
        if (domains is [])
        {
            throw Refusal.Unavailable("no shared domain of this host responds. See 'spm domain list'.");
        }
        return others.FirstOrDefault(other => other.Value is null)?.Domain.Name;
    }

    /// <returns>The files in which the node has kept the present definition and firmware.</returns>
    async Task<IReadOnlyList<string>> BeginAsync(NodeClient node, RestoreClaim claim)
    {
        var reply = await node.StepAsync(new DefinitionStep.BeginRollback(uuid, archive.Format()) { Attempt = claim.Attempt });
        key = $"{GuestRecord.Parse(reply.Data)?.Run ?? Guid.NewGuid()}";
        return reply.Guest?.Kept ?? [];
    }

    /// <summary>The attempt may be repeated with another checkpoint, so the key also depends on the backup.</summary>
    string KeyOf(ArchivedDisk disk) => GuestSource.KeyOf($"{key} {disk.Image} {disk.Id}");

    async Task EndUploadsAsync()
    {
        var formerUuids = archive.Disks.Select(disk => source.ManifestOf(disk)!.Volume).OfType<string>();
        foreach (var domain in domains)
        {
            await using var node = context.Connect(domain.Url!);
            // A disk that is gone returns under its former volume UUID.
            var absent = formerUuids.Except(domain.Volumes.Select(volume => volume.Volume));
            await GuestSource.EndFillingAsync(node, [.. archive.Disks.Select(KeyOf), .. absent]);
        }
    }

    RestorePlan? PlanOf(ArchivedDisk disk, string? silent, DefinitionReply guest)
    {
        if (Completed(disk) is not null)
        {
            return null;
        }
        var isReadOnly = PortableXml.WritableDisks(archive.Definition).All(one => one.Target != disk.Target);
        var backup = source.ManifestOf(disk)!;
        return RollbackPlan.For(isReadOnly ? backup : WithSuccessor(backup, guest), isReadOnly, domains, silent);
    }

    /// <summary>A restored guest has new disks under the former names. Such a disk takes the content of the one that is gone.</summary>
    BackupManifest WithSuccessor(BackupManifest backup, DefinitionReply guest)
    {
        var tops = domains.SelectMany(domain => domain.Volumes).Where(VolumePart.IsTop).ToList();
        var successor = tops.Find(top => top.Alias is not null && top.Alias == backup.Alias && guest.Disks.Contains(top.DiskId)
            && !archive.Disks.Any(disk => source.ManifestOf(disk)!.IsOf(top)));
        // A look at the backup under another name may have taken the lost disk's id.
        var hasOriginal = tops.Exists(top => backup.IsOf(top) && guest.Disks.Contains(top.DiskId));
        if (successor is null || hasOriginal)
        {
            return backup;
        }
        context.Warn($"the guest's '{backup.Alias}' is not the disk that was backed up under that name, but gets the backup's content");
        return backup with { Image = successor.Image, Disk = successor.Disk };
    }

    VolumeReply? Completed(ArchivedDisk disk) => domains.SelectMany(domain => domain.Volumes).FirstOrDefault(volume =>
        key is not null && volume.State == "ready" && VolumePart.IsTop(volume) && GuestSource.HasKey(volume.Volume, KeyOf(disk)));

    /// <summary>A disk may have been given to another guest since the backup.</summary>
    async Task RefuseSharedDisksAsync(IEnumerable<RestorePlan.Replace> replacements)
    {
        var disks = replacements.Select(one => (one.Home.Url!, DiskSummary.Of(one.Home.Volumes)
            .FirstOrDefault(disk => disk.Top.Volume == one.Disk.Volume) ?? new(one.Disk, []))).ToList();
        var users = await OtherUsers.ReadAsync(context, disks, archive.Definition.Uuid);
        foreach (var (_, disk) in disks)
        {
            if (users.Of(disk) is { } user)
            {
                throw Refusal.Conflict($"the disk '{disk.Name}' cannot be replaced: guest '{user}' uses it too. Detach it there, or "
                    + "restore a copy with --name.");
            }
        }
    }

    RestoreTarget HomeOf(ArchivedDisk disk, RestorePlan plan, string? url)
    {
        if (plan is RestorePlan.Replace replace)
        {
            return replace.Home;
        }
        // An interrupted replacement leaves the disk's snapshots without a top.
        var backup = source.ManifestOf(disk)!;
        return domains.Find(domain => RestorePlan.HeirOf(backup, domain.Volumes) is not null)
            ?? domains.Find(domain => domain.Volumes.Any(volume => volume.Image == backup.DiskId))
            ?? domains.Find(domain => url is null && domain.Domain.Domain == backup.Domain) ?? domains[0];
    }

    async Task RequireSpaceAsync(List<(ArchivedDisk Disk, RestorePlan? Plan)> steps, string? url)
    {
        foreach (var inDomain in steps.Where(step => step.Plan is not null).GroupBy(step => HomeOf(step.Disk, step.Plan!, url)))
        {
            var bytes = 0L;
            foreach (var (disk, plan) in inDomain)
            {
                var format = plan is RestorePlan.Replace replace ? replace.Disk.Format : source.ManifestOf(disk)!.Format;
                bytes += await source.MeasureAsync(disk, format, inDomain.Key.Domain);
            }
            RestoreSpace.Require(name, bytes, inDomain.Key);
        }
    }

    async Task<DefinitionReply> ReplaceAsync(
        NodeClient node, RestoreClaim claim, List<(ArchivedDisk Disk, RestorePlan? Plan)> steps, string? url, DefinitionReply before)
    {
        Dictionary<string, VolumeReply> restored = [];
        foreach (var (disk, plan) in steps)
        {
            if (plan is not null)
            {
                await claim.ReadAsync();
                using var content = await source.OpenAsync(disk);
                var restore = new DiskRestore(claim.Context, source.ManifestOf(disk)!, content, alias: null, format: null)
                {
                    NewUuid = () => GuestSource.NewUuid(KeyOf(disk)),
                };
                restored[disk.Target] = await restore.ExecuteAsync(plan, HomeOf(disk, plan, url));
            }
            else if (Completed(disk) is { } volume)
            {
                restored[disk.Target] = volume;
            }
        }
        List<VolumeReply> volumes = [.. domains.SelectMany(domain => domain.Volumes)];
        var data = await source.ConnectAsync(archive.Definition, restored, domains, isCopy: false);
        var after = (await node.StepAsync(new DefinitionStep.EndRollback(uuid, data) { Attempt = claim.Attempt })).Guest!;
        foreach (var id in before.Disks.Except(after.Disks))
        {
            var alias = volumes.Find(volume => volume.DiskId == id && VolumePart.IsTop(volume))?.Alias;
            context.Note($"the disk '{alias ?? id}' is not part of the backup, so it is detached from the guest, and stays in the pool");
        }
        return after;
    }
}
