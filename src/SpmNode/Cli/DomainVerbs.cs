using System.CommandLine;
using OvirtSpm.Formats.Domain;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm domain …</c>: commands that act on a whole domain.</summary>
static class DomainVerbs
{
    static readonly Option<string> lun = new("--lun", "--domain") { Description = "the domain: " + CommonOptions.Place, Required = true };
    static readonly Option<bool> json = CommonOptions.Json();
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();

    static readonly Option<string[]> devices = CommonOptions.Devices(
        "location of the domain's other LUNs, if they are no longer at the path under which they were added");

    public static Command Create() => new("domain", "Storage domains")
    {
        FullCommands.Create("domain create"), AddDevice(), FullCommands.Create("domain resize-device"),
        FullCommands.Create("domain repair"), DrainDeviceVerbs.Drain(), DrainDeviceVerbs.Remove(), Info(), SpaceVerb.Create(),
        GuardVerb.Create(), Check(), GarbageVerb.Create(), FullCommands.Create("domain trim"),
        FullCommands.Create("domain adopt"), FullCommands.Create("domain release"), FullCommands.Create("domain remove"),
        DomainList.Create(), FullCommands.Create("domain attach"), FullCommands.Create("domain detach"), DrainVerb.Create(),
    };

    static Command AddDevice()
    {
        var path = new Argument<string>("device")
        {
            Description = "an empty LUN; with --url, wwid:NAME or its path on the SPM's host",
        };
        var (where, url, wait) = (CommonOptions.Lun(), CommonOptions.Url(), CommonOptions.Wait());
        var force = new Option<bool>("--force") { Description = "add it even if a running host does not see it" };
        var command = new Command("add-device", "Add an empty LUN to a domain.") { path, force, where, url, wait, sectorSize, json };
        command.SetAction(async parsed =>
        {
            var target = CommonOptions.Target(parsed, where, url);
            if (target.Lun is { } place)
            {
                DomainAddress.RefuseDirectory(place,
                    "has no devices of its own: grow the file system (on the server, if it is a network file system)");
            }
            var device = DomainAddress.FullName(parsed.GetValue(path)!);
            await using var pool = StorageKinds.OpenPool(parsed, target, sectorSize, wait, [device]);
            var reply = await pool.AskAsync(new AddDeviceRequest(device, parsed.GetValue(force)));
            foreach (var warning in reply.Warnings ?? [])
            {
                await Console.Error.WriteLineAsync($"spm: warning: {warning}.");
            }
            if (parsed.GetValue(json))
            {
                Output.WriteChange(reply, reply.Added);
                return;
            }
            Console.WriteLine($"{reply.Path} {(reply.Added ? "added" : "already belongs to the domain")}: "
                + $"{SizeText.Format(reply.FreeBytes)} free");
            Console.WriteLine("Connect this LUN to every host of the pool, and hide it from lvm2 there with 'spm host setup'.");
        });
        return command.In(DomainScope.Home);
    }

    static Command Info()
    {
        var (where, url) = (CommonOptions.Lun(), CommonOptions.Url());
        var command = new Command("info", "Show a domain's space, timeouts and location. With --domain, reads the storage directly, "
            + "even while nodes are running.") { where, url, devices, sectorSize, json };
        command.SetAction(async parsed =>
        {
            await using var pool = Reader(parsed, where, url);
            Print(parsed.GetValue(json), await pool.AskAsync(new GetDomainRequest()));
        });
        return command.In(DomainScope.Home);
    }

    static Command Check()
    {
        var (where, url) = (CommonOptions.Lun(), CommonOptions.Url());
        var command = new Command("check", "Check a domain for damage. Writes nothing. With --domain, reads the storage directly, "
            + "even while nodes are running.") { where, url, devices, sectorSize, json };
        command.SetAction(async parsed =>
        {
            await using var pool = Reader(parsed, where, url);
            return Output.Report(await pool.AskAsync(new CheckDomainRequest()), parsed.GetValue(json));
        });
        return command.In(DomainScope.Home);
    }

    static IStoragePool Reader(ParseResult parsed, Option<string> where, Option<string> url) =>
        StorageKinds.OpenPool(parsed, CommonOptions.Target(parsed, where, url), sectorSize, devices: parsed.GetValue(devices));

    public static Command Remove()
    {
        var wait = CommonOptions.WaitForDead();
        var yes = new Option<bool>("--yes") { Description = "required, because all volumes of the domain are destroyed" };
        var command = new Command("remove", "Remove a domain and all its volumes. Refused while a host uses it.")
            { lun, devices, sectorSize, yes, wait };
        command.SetAction(async (parsed, stop) =>
        {
            var address = new DomainAddress(parsed.Location(lun)!, parsed.GetValue(sectorSize), parsed.GetValue(devices));
            foreach (var kind in StorageKinds.All)
            {
                if (await kind.FinishRemovalAsync(address))
                {
                    return;
                }
            }
            if (await FindProtectedAsync(StorageKinds.Find(address)) is { } kept)
            {
                throw Refusal.Conflict($"the domain was not removed: its disk '{kept.Alias ?? kept.Volume}' is protected. To allow that, "
                    + $"run 'spm disk unprotect {Shell.Word(kept.Volume)} --domain {Shell.Word(parsed.Location(lun))}'.");
            }
            foreach (var left in await StorageKinds.Find(address).RemoveAsync(parsed.GetValue(yes), parsed.GetValue(wait), stop))
            {
                await Console.Error.WriteLineAsync($"spm: {left}");
            }
        });
        return command.In(DomainScope.Storage);
    }

    static async Task<VolumeReply?> FindProtectedAsync(DomainPlace place)
    {
        try
        {
            await using var reader = place.OpenReader();
            return (await reader.AskAsync(new ListVolumesRequest())).FirstOrDefault(one => one is { Protected: true, State: "ready" });
        }
        catch (Refusal unreadable) when (unreadable.Code != RefusalCode.Unavailable)
        {
            // A damaged or half removed domain must remain removable.
            return null;
        }
    }

    internal static void Print(bool asJson, DomainReply reply)
    {
        if (asJson)
        {
            Output.WriteJson(reply);
            return;
        }
        if (LocalDomain.Is(reply.Kind))
        {
            Output.WriteTable(["", ""],
            [
                ["domain", reply.Domain], .. reply.Description is { } named ? (string[][])[["description", named]] : [],
                ["kind", $"{reply.Kind}, local to this host"], ["location", reply.Lun], .. SpaceVerb.Rows(reply.Space),
            ]);
            return;
        }
        var isFile = reply.Kind == "file";
        Output.WriteTable(["", ""],
        [
            ["domain", reply.Domain],
            .. reply.Description is { } text ? (string[][])[["description", text]] : [],
            isFile ? ["directory", reply.Lun] : ["LUN", $"{reply.Lun}, {SizeText.Format(reply.LunBytes)}, sectors of {reply.SectorSize} bytes"],
            .. isFile ? [] : (string[][])[["layout", $"extents of {SizeText.Format(reply.ExtentSizeBytes)}; "
                + $"leases and metadata take {SizeText.Format(reply.TotalBytes - reply.Space.SizeBytes)}"]],
            .. SpaceVerb.Rows(reply.Space),
            ["timeouts", $"T = {reply.IoTimeoutSeconds} s, W = {reply.WatchdogTimeoutSeconds} s"],
            ["failover", $"at most {reply.FailoverBoundSeconds:0.#} s after an SPM crash"
                + (reply.Space.Takeover is null ? "" : "; extends resume earlier")],
            .. (reply.Devices ?? []).Select(device => new[] { "device",
                $"{device.Path}, {SizeText.Format(device.Bytes)}{(device.Seen ? "" : ", not visible on this host")}"
                + (device.Draining ? $", draining: {SizeText.Format(device.UsedBytes ?? 0)} left" : "") }),
            .. (reply.Larger ?? []).Select(device => new[] { "resize",
                $"{device.Path} can grow by {SizeText.Format(device.Bytes)}: run 'spm domain resize-device'" }),
            ["metadata", isFile ? $"epoch {reply.Epoch}" : $"epoch {reply.Epoch}, seqno {reply.Seqno}, two copies"],
            ["oVirt", !reply.UsableByOvirt ? "not compatible with oVirt (sector or extent size)"
                : $"layout of a version {reply.Version} {reply.Kind} domain{(reply.Adopted ? "" : reply.Version == DomainLimits.Version ? "; not adopted: read only until 'spm domain adopt'" : "; read only")}"],
        ]);
    }
}
