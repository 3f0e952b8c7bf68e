using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm disk list</c>.</summary>
static class DiskVerbs
{
    static readonly TimeSpan HostTimeout = TimeSpan.FromSeconds(5);

    public static Command Create()
    {
        var (lun, url, sectorSize, json) = (CommonOptions.Lun(), CommonOptions.Url(), CommonOptions.SectorSize(), CommonOptions.Json());
        var list = new Command("list", "List each disk once, with its guest, host, size, used space and snapshots.")
            { lun, url, sectorSize, json };
        list.SetAction(async (parsed, stop) =>
        {
            var target = CommonOptions.Target(parsed, lun, url);
            await using var pool = StorageKinds.OpenPool(parsed, target, sectorSize);
            var disks = DiskSummary.Of(await pool.AskAsync(new ListVolumesRequest(), null, stop));
            var hosts = target.Url is null ? [] : disks.SelectMany(disk => disk.Hosts).Select(host => host.Split(", ")[0]).Distinct();
            var guests = (await Task.WhenAll(hosts.Select(host => GuestsAsync(target.Url!, host)))).SelectMany(some => some)
                .SelectMany(guest => guest.Disks, (guest, disk) => (disk.Volume, guest.Name)).ToLookup(use => use.Volume, use => use.Name);
            Print([.. disks.Select(disk => Describe(disk, guests[disk.Top.Volume]))], parsed.GetValue(json));
        });
        return new Command("disk", "Disks as guests see them, each with its snapshots") { list.In(DomainScope.All) };
    }

    static async Task<IReadOnlyList<GuestReply>> GuestsAsync(string url, string host)
    {
        try
        {
            await using var node = TokenClient.OfUser(url, HostTimeout);
            return await (await node.OnAsync(host)).GuestsAsync();
        }
        catch (Refusal failed)
        {
            await Console.Error.WriteLineAsync(PlainText.Line($"spm: warning: the guests of '{host}' are not shown: {failed.Message}"));
            return [];
        }
    }

    static DiskListEntry Describe(DiskSummary disk, IEnumerable<string> guests) => new(
        disk.Name, disk.Top.Volume, disk.Top.Image, disk.Top is { Role: "template", State: "ready" } ? "template" : disk.Top.State,
        [.. guests.Distinct()], disk.Hosts, disk.Top.VirtualSizeBytes, disk.UsedBytes, disk.Problems,
        [.. disk.Snapshots.Select(one =>
            new DiskListSnapshot(DiskSummary.SnapshotName(one), one.Volume, one.State, one.VirtualSizeBytes, one.AllocatedBytes))]);

    static void Print(IReadOnlyList<DiskListEntry> disks, bool asJson)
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
                SizeText.Format(disk.SizeBytes), SizeText.Format(disk.UsedBytes), disk.State, id(disk.Volume),
            ],
            .. disk.Snapshots.Select(one => (string[])
                [$"  @{one.Name}", "", "", SizeText.Format(one.SizeBytes), SizeText.Format(one.UsedBytes), one.State, id(one.Volume)]),
        ]));
        foreach (var problem in disks.SelectMany(disk => disk.Problems, (disk, text) => $"spm: {disk.Name}: {text}"))
        {
            Console.Error.WriteLine(PlainText.Line(problem));
        }
    }
}

sealed record DiskListEntry(
    string Name, string Volume, string Image, string State, IReadOnlyList<string> Guests, IReadOnlyList<string> Hosts, long SizeBytes,
    long UsedBytes, IReadOnlyList<string> Problems, IReadOnlyList<DiskListSnapshot> Snapshots);

sealed record DiskListSnapshot(string Name, string Volume, string State, long SizeBytes, long UsedBytes);
