using System.Xml.Linq;

namespace OvirtSpm.Guests.Runs;

/// <summary>H10: the disks that a guest's open run holds, which exclude a second run whatever the definition says by now.</summary>
sealed class RunDisks(AttachmentService disks, DiskSources sources)
{
    readonly LiveHost host = disks.Host;

    public static List<Guid> Of(DomainXml portable) => [.. PortableXml.WritableReferences(portable).Select(disk => disk.Id)];

    /// <summary>Earlier releases record no disks, so the definition supplies them.</summary>
    public async Task<IReadOnlyList<Guid>> OfAsync(GuestRecord record)
    {
        if (!record.IsRunning)
        {
            return [];
        }
        return record.RunDisks ?? Of(await sources.MakePortableAsync(DomainXml.Parse(record.Xml)));
    }

    /// <summary>A registered disk counts below an external snapshot too, so that the guest can start and merge that.</summary>
    public async Task<List<Guid>> OfStartAsync(RegisteredGuest guest, DomainXml starting)
    {
        var attached = Of(await sources.MakePortableAsync(starting));
        // H32: a run on another host has outdated the external snapshots on this one.
        if (!starting.Disks.Any(Overlays.Covers) || guest.Valid.Host != host.Membership.Identity.Name)
        {
            return attached;
        }
        var below = Of(await sources.MakePortableAsync(Overlays.Remove(starting)));
        return [.. attached.Union(below.Intersect(Of(guest.Definition)))];
    }

    /// <summary>Proves that the record's open run, if it has one, cannot write any more.</summary>
    /// <param name="attached">The disks that this host has just attached for writing.</param>
    public async Task TakeAsync(GuestRecord record, IReadOnlyList<Guid> attached)
    {
        var held = await OfAsync(record);
        if (!record.IsRunning || held.Intersect(attached).Any())
        {
            return;
        }
        var (domain, failures) = (DefinitionWith(record, held), new List<Refusal>());
        var guest = $"{domain.Uuid}";
        foreach (var (disk, (_, node)) in await sources.ResolveAsync(domain))
        {
            try
            {
                await (node is null ? ProbeAsync(disk) : OtherDomains.PassOnAsync(node, new DefinitionStep.ProbeDisk(guest, [disk])));
                return;
            }
            catch (Refusal refused)
            {
                failures.Add(refused);
            }
        }
        if (failures is [var first, ..])
        {
            throw Refusal.Conflict($"guest '{domain.Name}' may still run on '{record.Host}' with its former disks: {first.Message}")
                .Because(first.Reason);
        }
        // Guests outlive their nodes, so the host's state counts only if none of the disks can be found.
        var hosts = await host.Node().HostsAsync();
        if (hosts.Any(one => one.Name == record.Host && one.HostId != host.Id && one.State is not ("dead" or "free")))
        {
            throw Refusal.Conflict($"guest '{domain.Name}' may still run on '{record.Host}', with disks that are in no domain of this "
                + "host. Start it there, or attach their domain here.");
        }
    }

    /// <summary>Call this with the record locked, because <see cref="TakeAsync"/> has judged an earlier version of it.</summary>
    public static void RequireSameRun(GuestRecord judged, RegisteredGuest now)
    {
        if (now.Record is { IsRunning: true } record
            && !(judged.IsRunning && judged.Run == record.Run && (judged.RunDisks ?? []).SequenceEqual(record.RunDisks ?? [])))
        {
            throw Refusal.Conflict($"guest '{now.Name}' was started or changed on '{record.Host}' in the meantime. Try again.");
        }
    }

    /// <exception cref="Refusal">Another host writes to a disk of the open run.</exception>
    public async Task RefuseOtherWriterAsync(GuestRecord record)
    {
        var domain = DefinitionWith(record, await OfAsync(record));
        var found = await sources.ResolveAsync(domain, withWriters: true);
        if (found.Values.Select(one => one.Source.Writer).OfType<string>().FirstOrDefault() is { } writer)
        {
            throw Refusal.Conflict($"a disk of guest '{domain.Name}' is active on {writer}. Run the command there.");
        }
    }

    /// <summary>Attaches a disk of this domain for writing, which may fence a silent host, and detaches it again.</summary>
    public async Task ProbeAsync(string disk)
    {
        disks.RefuseUnready(needsHostId: true);
        var id = Guid.TryParse(disk, out var parsed) ? parsed : throw Refusal.Invalid($"'{disk}' is not the id of a disk.");
        var all = await disks.SettledAsync([id], toWrite: true);
        var top = VolumeLookup.FindDisk(disk, all);
        if (top.Slot?.Role != VolumeRole.Shared && host.Find(top.Uuid) is not { ReadOnly: false })
        {
            var order = new AttachOrder(id, "", ReadOnly: false, Incoming: false);
            await disks.DetachAsync(await disks.AttachAsync(order, GuestDisk.Chain(top, all)));
        }
    }

    /// <summary>A definition that has only these disks, each with its id as its target.</summary>
    static DomainXml DefinitionWith(GuestRecord record, IEnumerable<Guid> ids)
    {
        var guest = DomainXml.Parse(record.Xml);
        var elements = ids.Distinct().Select(RegisteredSource.ElementFor);
        var root = new XElement("domain", guest.Root.Element("name"), guest.Root.Element("uuid"), new XElement("devices", elements));
        return DomainXml.Parse($"{root}");
    }
}
