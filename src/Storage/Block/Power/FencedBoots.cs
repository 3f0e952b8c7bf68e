namespace OvirtSpm.Storage.Block.Power;

static class FencedBoots
{
    /// <summary>R40: one tag for each boot of the host that its record or its map names.</summary>
    /// <remarks>Read both before the host is found off. A later read could name a new boot, which is still running.</remarks>
    public static List<string> TagsOf(HostRecord record, HostActivations map) =>
    [
        .. map.ForeignOwners(default).Where(owner => owner.MachineId == record.MachineId).Select(owner => owner.BootId)
            .Append(record.BootId).Distinct().Select(boot => new FencedBoot(record.Host, boot).Tag),
    ];
}
