using OvirtSpm.DataPath.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Finds the libvirt guests that use the disks of a domain.</summary>
static class GuestLookup
{
    /// <summary>H15: asks the node. One on local storage cannot answer, and it answers only an admin.</summary>
    public static async Task<IReadOnlyList<GuestUserReply>> ReadAsync(
        WorkflowContext context, NodeClient node, IReadOnlyList<DiskSummary> disks)
    {
        try
        {
            return await node.UsersAsync();
        }
        catch (Refusal unable) when (unable.Code is RefusalCode.Unsupported or RefusalCode.Denied)
        {
            try
            {
                return await SearchAsync(context, node, disks);
            }
            catch (Refusal failed) when (unable.Code == RefusalCode.Denied)
            {
                throw new Refusal(RefusalCode.Denied, failed.Message);
            }
        }
    }

    static async Task<List<GuestUserReply>> SearchAsync(WorkflowContext context, NodeClient node, IReadOnlyList<DiskSummary> disks)
    {
        List<GuestUserReply> guests = [];
        // Under Pacemaker, libvirt forgets a guest when it stops.
        foreach (var guest in await node.DefinitionsAsync())
        {
            var used = guest.Disks.Select(id => Find(id, id, disks));
            guests.Add(new(guest.Name, guest.Uuid, [.. used]) { IsRegistered = true, Host = guest.Host });
        }
        var uuids = context.HasLibvirt ? await Virsh.CallAsync("list", "--all", "--uuid") : "";
        foreach (var uuid in uuids.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            var domain = DomainXml.Parse(await Virsh.RunAsync("dumpxml", uuid, "--inactive"));
            var used = domain.Disks.Where(disk => !disk.ReadOnly)
                .Select(disk => Find(disk.Target, string.Concat(disk.Element.Elements("source")), disks));
            guests.Add(new(domain.Name, domain.Uuid, [.. used]) { Libvirt = GuestUserReply.Defined });
        }
        return guests;
    }

    /// <remarks>A path that an earlier release made may have the UUID of a former top, and that of a branch also has its image.</remarks>
    static UsedDiskReply Find(string target, string source, IReadOnlyList<DiskSummary> disks)
    {
        static string IdOf(DiskSummary disk) => disk.Top.DiskId;
        bool HasVolume(DiskSummary disk) =>
            disk.Snapshots.Where(one => one.Disk == IdOf(disk)).Append(disk.Top).Any(one => source.Contains(one.Volume));

        var tops = disks.Where(disk => VolumePart.IsTop(disk.Top)).ToList();
        var found = tops.Find(HasVolume) ?? tops.Find(disk => source.Contains(IdOf(disk)));
        return new(target, ReadOnly: false, found?.Top.Volume);
    }
}
