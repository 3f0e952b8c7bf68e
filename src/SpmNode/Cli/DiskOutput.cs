using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Prints disks, and the progress of operations on them.</summary>
static class DiskOutput
{
    public static Task<TaskReply> RunAsync(
        string what, bool asJson, IStoragePool pool, DiskRequest request, CancellationToken stop, bool inNode = true) =>
        CommandContext.RunAsync(what, asJson, stop, context =>
        {
            var runner = new DiskRunner(context, pool);
            return inNode ? runner.SendAsync(request) : runner.RunAsync(request);
        });

    public static void Print(IReadOnlyList<DiskInfoReply> disks, bool asJson)
    {
        if (asJson)
        {
            Output.WriteJson(disks);
            return;
        }
        var volumes = disks.SelectMany(disk => disk.Snapshots.Select(one => one.Volume).Append(disk.Volume));
        var id = VolumeIds.Shorten(volumes.Distinct(), VolumeIds.AmongAll);
        Output.WriteTable(["DISK", "GUEST", "HOST", "SIZE", "USED", "STATE", "VOLUME"], disks.SelectMany(disk => (string[][])
        [
            [
                disk.Name, string.Join(", ", disk.Guests), string.Join(", ", disk.Hosts),
                SizeText.Format(disk.SizeBytes), SizeText.Format(disk.UsedBytes), StateOf(disk), id(disk.Volume),
            ],
            .. disk.Snapshots.Select(one => (string[])
                [$"  @{one.Name}", "", "", SizeText.Format(one.SizeBytes), SizeText.Format(one.UsedBytes), one.State, id(one.Volume)]),
        ]));
        disks.SelectMany(disk => disk.Problems, (disk, text) => $"{disk.Name}: {text}").ToList().ForEach(CommandContext.Note);
    }

    public static void Print(DiskInfoReply disk, bool asJson)
    {
        static IEnumerable<string[]> Rows(string name, IEnumerable<string>? values) => (values ?? []).Select(one => new[] { name, one });
        if (asJson)
        {
            Output.WriteJson(disk);
            return;
        }
        Output.WriteTable(["", ""],
        [
            ["disk", disk.Name], ["state", StateOf(disk)], ["format", disk.Format],
            ["size", SizeText.Format(disk.SizeBytes)], ["used", SizeText.Format(disk.UsedBytes)],
            .. Rows("snapshot", disk.Snapshots.Select(one => $"{one.Name}, {SizeText.Format(one.UsedBytes)}")),
            .. Rows("active on", disk.Hosts), .. Rows("running guest", disk.Guests),
            .. Rows("defined in", disk.DefinedIn?.Select(one => $"{one.Guest} on {one.Host}")), .. Rows("not checked", disk.UncheckedHosts),
            ["image", disk.Image], ["top volume", disk.Volume], .. Rows("problem", disk.Problems),
        ]);
    }

    static string StateOf(DiskInfoReply disk) =>
        string.Join(", ", new[] { disk.State, disk.Content, disk.Protected ? "protected" : null }.OfType<string>());
}
