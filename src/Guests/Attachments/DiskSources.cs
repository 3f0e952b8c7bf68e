using System.Xml.Linq;

namespace OvirtSpm.Guests.Attachments;

/// <summary>Converts a definition's disks between this host's paths and image UUIDs, across all domains of the host.</summary>
sealed class DiskSources(AttachmentService disks, DomainDisks poolDisks, OtherDomains others)
{
    readonly LiveHost host = disks.Host;
    readonly DiskElements elements = new(disks.Host, poolDisks);

    /// <param name="stored">Supplies the disks whose paths have become invalid through a merge or move on another host.</param>
    public async Task<DomainXml> MakePortableAsync(DomainXml domain, DomainXml? stored = null)
    {
        var labelled = stored is null ? domain : await WithLabelsAsync(domain, stored);
        var found = await ResolveAsync(labelled);
        var exchanged = stored?.Disks.Where(disk => found.TryGetValue(disk.Target, out var one)
            && ImageReference.Of(disk)?.Id is { } id && id != IdOf(one.Source)).Select(disk => disk.Target).ToList();
        if (exchanged is [_, ..])
        {
            // It is not an edit if only a backing volume leads to the other disk, as after the deletion of a branch.
            found = await ResolveAsync(PortableXml.Edit(labelled, copy =>
                copy.Disks.Where(disk => exchanged.Contains(disk.Target)).Select(disk => disk.Element).Elements("backingStore").Remove()));
        }
        return PortableXml.Edit(domain, copy =>
        {
            PortableXml.Clean(copy);
            foreach (var disk in copy.Disks.Where(MayBeInPool))
            {
                disk.Element.ReplaceWith(found.TryGetValue(disk.Target, out var one) ? XElement.Parse(one.Source.Portable)
                    : new XElement((stored?.Disks.FirstOrDefault(same => same.Target == disk.Target) ?? disk).Element));
            }
        });
    }

    /// <exception cref="Refusal">A disk was not found.</exception>
    public async Task<DomainXml> RenderAsync(DomainXml portable, string? revision, IReadOnlyList<VolumeInfo>? all = null)
    {
        var found = await ResolveAsync(portable, all);
        return PortableXml.Edit(portable, copy =>
        {
            PortableXml.SetRevision(copy, revision);
            foreach (var disk in copy.Disks)
            {
                if (ImageReference.Of(disk) is not { } reference)
                {
                    continue;
                }
                var source = found.TryGetValue(disk.Target, out var one) ? one.Source
                    : throw Refusal.NotFound($"{disk.Target} of guest '{copy.Name}', the disk '{reference.Alias}' with image "
                        + $"{reference.Image}, is in no domain of this host. Restore it, or register a definition without it: "
                        + $"'spm guest register {Shell.Name(copy.Name, "--file FILE")}'.");
                DriveEntry.ReplaceDrive(copy, disk, XElement.Parse(source.Local), IdOf(source));
            }
        });
    }

    /// <returns>Null if a disk was not found.</returns>
    public Task<DomainXml?> TryRenderAsync(DomainXml portable) =>
        Refusal.OrNullAsync(() => RenderAsync(portable, null), Refusal.IsNotFound);

    /// <summary>The pool's disks in a definition of either form, with the volumes of this domain that they name.</summary>
    public IEnumerable<UsedDiskReply> UsedBy(DomainXml domain, DiskMap map)
    {
        var byPath = poolDisks.Of(domain).ToDictionary(disk => disk.Xml);
        foreach (var disk in domain.Disks.Where(disk => MayBeInPool(disk) || byPath.ContainsKey(disk)))
        {
            var top = ImageReference.Of(disk) is { } image ? DiskResolver.Resolve(image, map).Volume : null;
            top ??= byPath.GetValueOrDefault(disk)?.TopIn(map);
            yield return new UsedDiskReply(disk.Target, disk.ReadOnly, top?.Name);
        }
    }

    /// <returns>The disks by target, each with the address of its node; null for this one.</returns>
    public async Task<Dictionary<string, (DiskSourceReply Source, string? Node)>> ResolveAsync(
        DomainXml domain, IReadOnlyList<VolumeInfo>? all = null, bool withWriters = false)
    {
        PortableXml.RequireTargets(domain);
        var found = (await OwnAsync(domain, withWriters, all)).ToDictionary(one => one.Target, one => (one, (string?)null));
        bool IsComplete() => domain.Disks.Where(MayBeInPool).All(disk => found.ContainsKey(disk.Target));
        if (!IsComplete())
        {
            await others.QueryAsync(new DefinitionStep.Sources(withWriters ? domain.Name : "", $"{domain.Root}"), (url, reply) =>
            {
                reply.Disks?.ToList().ForEach(one => found.TryAdd(one.Target, (one, url)));
                return IsComplete();
            });
        }
        return found;
    }

    public async Task<List<DiskSourceReply>> OwnAsync(DomainXml domain, bool withWriters, IReadOnlyList<VolumeInfo>? all = null)
    {
        all ??= await host.Volumes.ReadAsync();
        var map = DiskMap.Of(all);
        var byPath = poolDisks.Of(domain).Where(disk => disk.Above == 0).ToDictionary(disk => disk.Xml, disk => disk.Reference);
        List<DiskSourceReply> found = [];
        foreach (var disk in domain.Disks)
        {
            var reference = (DiskReference?)ImageReference.Of(disk) ?? byPath.GetValueOrDefault(disk);
            var top = reference is null ? null : DiskResolver.Resolve(reference, map).Volume;
            // The copy of an unfinished move is not the disk yet.
            if (top is { Slot: not null, Tags: { IsUsable: true, MovedFrom: null } } && top.Mark?.Kind != LiveKind.Arrival)
            {
                var writer = withWriters && !disk.ReadOnly && await disks.Peers.WriterAsync(top.Uuid) is { } id
                    ? (await disks.Peers.NameAsync(id)).Called : null;
                var portable = RegisteredSource.Element(disk, top, map);
                found.Add(new(disk.Target, $"{portable}", $"{elements.Render(disk, top, all)}", writer) { Volume = top.Name });
            }
        }
        return found;
    }

    /// <summary>Answers <see cref="ForRound"/> of another domain's node with one reading of the volumes.</summary>
    public async Task<List<GuestSourcesReply>> OwnOfEachAsync(IReadOnlyList<string> definitions)
    {
        var all = await host.Volumes.ReadAsync();
        List<GuestSourcesReply> replies = [];
        foreach (var (index, xml) in definitions.Index())
        {
            try
            {
                replies.Add(new(index, await OwnAsync(DomainXml.Parse(xml), withWriters: false, all)));
            }
            catch (Refusal)
            {
                // The other node asks for this guest again, and then gets the reason.
            }
        }
        return replies;
    }

    /// <summary>Whether a stored definition has a disk that is not in this domain.</summary>
    public static bool NeedsOtherDomains(DomainXml portable, DiskMap own) =>
        portable.Disks.Select(ImageReference.Of).OfType<ImageReference>().Any(disk => DiskResolver.Resolve(disk, own).Volume is null);

    /// <summary>Resolves these definitions, however often, with one query of each other domain.</summary>
    public DiskSources ForRound(IEnumerable<DomainXml> definitions) =>
        new(disks, poolDisks, others.SharingSourcesOf([.. definitions.Select(domain => $"{domain.Root}").Distinct()]));

    /// <returns>Null if the guest has no writable disk attached on this host.</returns>
    public async Task<DiskUseReply?> UseAsync(Guid guest)
    {
        var use = OwnUse(guest);
        await (use is not null ? Task.CompletedTask
            : others.QueryAsync(new DefinitionStep.Use($"{guest}"), (_, reply) => (use = reply.Use) is not null));
        return use;
    }

    public DiskUseReply? OwnUse(Guid guest)
    {
        var address = LibvirtAddress.Of(guest);
        var own = disks.List.All.FindAll(one => one.Guest == address && one is { HasEnded: false, State: not AttachmentState.Reader });
        var status = host.Guests.At(address).Watch?.State is { Connected: true } state ? state.RunStatus : null;
        var writes = own.TrueForAll(one => one.State == AttachmentState.Writer);
        var hold = own switch
        {
            _ when !writes => DiskUseReply.Elsewhere,
            _ when own.Exists(one => one.WasYielded) => DiskUseReply.Superseded,
            _ when status == "io-error" || !host.Membership.IsValid || host.Membership.ControlArea.Halt.IsRaised =>
                "its storage has paused it, as 'spm health' explains",
            _ when own.Exists(disks.IsInTask) => "a task is running on it, as 'spm task list' shows",
            _ => null,
        };
        return own.IsEmpty ? null : new(writes, status == "running", own.Exists(one => one.IsLeaving), status, hold)
        {
            AreFiles = disks.IsFile, IsLost = own.Exists(one => one.State == AttachmentState.Lost),
            LostWith = host.Membership.IsValid || host.Membership.ControlArea.Halt.IsWithdrawal ? null
                : [.. disks.List.All.Where(one => !one.HasEnded).Select(one => LibvirtAddress.DomainOf(one.Guest) ?? Guid.Empty)],
            Task = disks.Tasks.Running.FirstOrDefault(task => task.Note.Qmp == address)?.Id,
        };
    }

    /// <summary>Version 1.1.0 does not label NBD elements, so only the record shows that one stands for a whole disk.</summary>
    async Task<DomainXml> WithLabelsAsync(DomainXml domain, DomainXml stored)
    {
        if (!domain.Disks.Any(SourceLabel.IsMissing))
        {
            return domain;
        }
        DomainXml Labelled(Func<DomainDisk, bool> applies) =>
            PortableXml.Edit(domain, copy =>
                copy.Disks.Where(SourceLabel.IsMissing).Where(applies).ToList().ForEach(SourceLabel.SetFollowsDisk));

        var asDisks = await ResolveAsync(Labelled(_ => true));
        var confirmed = stored.Disks.Where(disk => asDisks.TryGetValue(disk.Target, out var one)
            && IdOf(one.Source) == ImageReference.Of(disk)?.Id);
        return Labelled(disk => confirmed.Any(one => one.ReadOnly && one.Target == disk.Target));
    }

    static Guid IdOf(DiskSourceReply source) => ImageReference.Of(source).Id;

    static bool MayBeInPool(DomainDisk disk) =>
        ImageReference.Of(disk) is not null || disk.Layers is [var top, ..] && DiskPaths.EndsWithUuid(top.Path);
}
