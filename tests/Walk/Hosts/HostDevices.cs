namespace OvirtSpm.Walk.Hosts;

/// <summary>A host's LUNs as loop devices on its <see cref="LunView"/>, and the device-mapper maps above them.</summary>
sealed class HostDevices
{
    readonly string prefix;
    readonly List<string> loops = [];

    /// <param name="files">The mount point of the host's view.</param>
    /// <param name="links">The directory that gets a link to each device.</param>
    public HostDevices(string host, string files, string links)
    {
        prefix = $"{host}+";
        Directory.CreateDirectory(links);
        foreach (var lun in Pool.Luns)
        {
            loops.Add(Tool.Run("losetup", "--show", "--find", $"{files}/{lun}"));
            File.CreateSymbolicLink($"{links}/{lun}", loops[^1]);
        }
    }

    /// <summary>The names of the host's maps, as the kernel has them.</summary>
    public List<string> Maps => [.. Tool.Run("dmsetup", "ls").Split().Where(name => name.StartsWith(prefix, StringComparison.Ordinal))];

    public void Rescan() => loops.ForEach(loop => Tool.Run("losetup", "--set-capacity", loop));

    /// <summary>A process cannot exit while its write waits in a map. The paths must be failing, so that none reaches a LUN.</summary>
    public void FailWaiting() => Task.WaitAll(
        [.. Maps.Select(map => Background.Start(() => Retry.Try(() => Tool.Run("dmsetup", "wipe_table", "--noudevsync", map))))]);

    /// <summary>Leaves the kernel as a reboot would.</summary>
    public void RemoveMaps() => Retry.Run($"the maps {prefix}* are removed", () =>
    {
        FailWaiting();
        Maps.ForEach(map => Retry.Try(() => Tool.Run("dmsetup", "remove", "--noudevsync", map)));
        Retry.Unless(Maps is [], "some are open");
        loops.ForEach(loop => Retry.Try(() => Tool.Run("blockdev", "--flushbufs", loop)));
    });
}
