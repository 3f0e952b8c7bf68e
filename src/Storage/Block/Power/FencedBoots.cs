namespace OvirtSpm.Storage.Block.Power;

static class FencedBoots
{
    /// <summary>R40: the tags for the boots of a host's machine. Read its map before it is found off, so that each has ended.</summary>
    public static List<string> TagsOf(HostRecord record, HostActivations map) =>
    [
        .. map.ForeignOwners(default).Where(owner => owner.MachineId == record.MachineId).Select(owner => owner.BootId)
            .Append(record.BootId).Distinct().Select(boot => new FencedBoot(record.Host, boot).Tag),
    ];
}
