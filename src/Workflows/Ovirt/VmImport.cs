using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Workflows.Ovirt;

/// <summary>Names one VM's disks, defines it on this host, and registers it. It reads and writes no disk data.</summary>
/// <remarks>The import keeps no state: a repetition skips each step whose result exists.</remarks>
/// <param name="nodes">This host's node of each domain.</param>
sealed class VmImport(VmReview review, DiskNames names, TargetHost host, IReadOnlyDictionary<Guid, NodeClient> nodes)
{
    readonly string uuid = $"{review.Id}";
    XElement? portable;
    DefinitionReply? registered;
    string? state;

    public VmReport Report => VmReport.Of(review, names, state);

    public bool IsFeasible => review.Problems is [] && state != VmReport.Skipped;

    NodeClient Node => nodes.Values.First();

    public void Skip(string reason)
    {
        state = VmReport.Skipped;
        review.Problems.Clear();
        review.Notes.Clear();
        review.Notes.Add(reason);
    }

    /// <param name="defined">The UUIDs of libvirt's domains on this host.</param>
    public void Plan(string defined, List<DefinitionReply> guests)
    {
        registered = guests.Find(guest => guest.Uuid == review.Id && guest.State != DefinitionReply.Damaged);
        if (guests.Exists(guest => guest.Name == review.Name && guest.Uuid != review.Id))
        {
            review.Problems.Add("the pool has another guest of that name. Rename that with 'virsh domrename' and 'spm guest register'");
        }
        portable = review.Problems is [] ? new GuestXml(review, host).Build() : null;
        // libvirt derives the path from the name, so the VM would get the variables of a guest that has or had that name.
        if (portable is not null && FirmwareFiles.Of(DomainXml.Parse($"{portable}"), "").Nvram is { } nvram && host.HasFile(nvram))
        {
            review.Problems.Add($"{nvram} has the UEFI variables of another guest. Move that file; if its guest still exists, put the "
                + "new path into its <nvram> with 'virsh edit', and register it again if it is registered");
        }
        if (registered is not null || defined.Contains(uuid, StringComparison.Ordinal))
        {
            // From here on the guest's own definition counts, and the OVF only becomes more outdated.
            state = VmReport.Present;
            review.Problems.Clear();
            review.Notes.Clear();
        }
    }

    /// <returns>Null if the VM cannot be converted.</returns>
    public async Task<DomainXml?> PrintAsync()
    {
        DomainXml? domain = null;
        await GuardAsync(async () => domain = portable is null ? null : await RenderAsync());
        return domain;
    }

    public Task RunAsync(bool starts) => GuardAsync(async () =>
    {
        if (state is null)
        {
            await NameDisksAsync();
            await Virsh.DefineAsync(await RenderAsync());
            state = VmReport.Imported;
        }
        if (registered is null && (await Virsh.DefinitionAsync(review.Id)).Disks.Any(disk => !disk.ReadOnly))
        {
            registered = await Node.RegisterGuestAsync(uuid);
        }
        if (registered is { Restart: true, Order: null } && review.Vm?.Content.Number("Priority") is > 0 and var priority)
        {
            await SetOrderAsync(priority);
        }
        review.Notes.AddRange(registered is null ? ["it has no writable disk, so it is defined on this host only"] : []);
        if (starts)
        {
            await (registered?.State == DefinitionReply.Running ? Task.CompletedTask
                : registered is not null ? Node.StartGuestAsync(uuid)
                : (await Virsh.CurrentAsync(uuid)).IsRunning ? Task.CompletedTask : Virsh.RunAsync("start", uuid));
            state = VmReport.Running;
        }
    });

    /// <summary>oVirt starts the highest priority first. Its low, medium and high are 1, 50 and 100.</summary>
    async Task SetOrderAsync(int priority)
    {
        try
        {
            registered = await Node.SetGuestAsync(uuid, new(Order: 101 - Math.Min(priority, 100)));
        }
        catch (Refusal refused) when (refused.Code == RefusalCode.Conflict)
        {
            review.Notes.Add($"its priority is not carried over yet: {refused.Message.TrimEnd('.')}");
        }
    }

    /// <summary>One VM's failure does not stop the others.</summary>
    async Task GuardAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Refusal failed)
        {
            review.Problems.Add($"{failed.Message.TrimEnd().TrimEnd('.')}. Repeat the command once that is corrected");
        }
    }

    async Task NameDisksAsync()
    {
        foreach (var disk in review.Disks)
        {
            foreach (var change in names.ChangesOf(review.Vm!, disk))
            {
                await nodes[disk.Domain].AskAsync(change);
            }
        }
    }

    /// <summary>Has each node replace the image UUIDs of its disks with their paths and driver options on this host.</summary>
    async Task<DomainXml> RenderAsync()
    {
        var (domain, sources) = (DomainXml.Parse($"{portable}"), new List<DiskSourceReply>());
        foreach (var node in nodes.Values)
        {
            sources.AddRange(await node.OwnSourcesAsync($"{portable}"));
        }
        foreach (var disk in domain.Disks.Where(disk => ImageReference.Of(disk) is not null))
        {
            var local = XElement.Parse(sources.Find(source => source.Target == disk.Target)?.Local
                ?? throw Refusal.NotFound($"no node of this host has image {ImageReference.Of(disk)?.Image}."));
            local.Element("driver")!.SetAttributeValue("discard", disk.Driver("discard"));
            local.Descendants("reconnect").Where(_ => !host.KnowsReconnect).Remove();
            disk.Element.ReplaceWith(local);
        }
        return PortableXml.Edit(domain, PortableXml.Clean);
    }
}
