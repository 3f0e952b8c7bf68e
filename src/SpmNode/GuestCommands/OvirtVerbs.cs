using System.CommandLine;
using OvirtSpm.Guests.Host;
using OvirtSpm.Node.Offline;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.Settings;
using OvirtSpm.Workflows.Ovirt;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm ovirt list</c> and <c>import</c>.</summary>
static class OvirtVerbs
{
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<bool> json = CommonOptions.Json();
    static readonly Argument<string[]> vms = new("vm") { Description = "names or UUIDs of VMs" };
    static readonly Option<bool> start = new("--start") { Description = "also start the guests on this host" };
    static readonly Option<bool> print = new("--print") { Description = "only print the libvirt definitions" };
    static readonly Option<bool> yes = new("--yes") { Description = "do not ask for confirmation" };
    static readonly Option<bool> newTpm = new("--new-tpm") { Description = "give VMs with a TPM a new, empty one" };

    static readonly Option<bool> all = new("--all")
    {
        Description = "all VMs that are down and have a writable disk in an adopted domain, except the hosted engine",
    };

    static readonly Option<string[]> networks = new("--network")
    {
        Description = "NAME=BRIDGE: the bridge or libvirt network for one of oVirt's networks; can be repeated",
    };

    static readonly Option<string> cpu = new("--cpu")
    {
        Description = "a CPU model that all hosts support; by default the VM's own, or else host-model",
    };

    public static Command Create() =>
        new Command("ovirt", "Turn the VMs of oVirt domains into libvirt guests.") { List(), Import() }.In(DomainScope.None);

    static Command List()
    {
        var places = new Option<string[]>("--domain", "--lun")
        {
            Description = "a LUN or directory, adopted or not; can be repeated. By default, all domains of this host",
        };
        var command = new Command("list", "List the VMs in the OVF stores, their disks, and what would not carry over. "
            + "Writes nothing, and works while oVirt is running.") { places, url, json };
        command.SetAction(async parsed =>
        {
            var addresses = parsed.GetValue(places) is [_, ..] typed
                ? typed.Select(place => !Path.Exists(place) && HostDomains.Read().Find(place) is { } named
                    ? StorageKinds.Find(named.Options.Domain()) : StorageKinds.Find(place))
                : (await AttachedAsync(parsed)).Select(domain => domain.Place);
            var site = await ReadAsync(addresses, allowsNewTpm: false);
            Print(parsed, site.Vms.Select(vm => VmReport.Of(vm, site.Names)));
            return site.Domains.Any(domain => domain.IsUnreadable) ? 1 : 0;
        });
        return command;
    }

    static Command Import()
    {
        var command = new Command("import", "Define and register the VMs of this host's adopted domains, and name their disks and "
            + "snapshots. No disk data is copied. If it is interrupted, repeat the command.")
            { vms, all, start, networks, cpu, newTpm, print, yes, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            if (parsed.GetValue(all) == parsed.GetValue(vms) is [_, ..])
            {
                throw Refusal.Invalid("specify either VMs or --all. 'spm ovirt list' shows the VMs.");
            }
            var (mapped, attached) = (Mappings(parsed), await AttachedAsync(parsed));
            var site = await ReadAsync(attached.Select(domain => domain.Place), parsed.GetValue(newTpm));
            var host = await TargetHost.ReadAsync() with { Cpu = parsed.GetValue(cpu), Mapped = mapped };
            var nodes = site.Domains.Zip(attached).ToDictionary(pair => pair.First.Domain, pair => TokenClient.OfUser(pair.Second.Url));
            try
            {
                var imports = await PlanAsync(parsed, site, host, nodes);
                await (parsed.GetValue(print) ? PrintDefinitionsAsync(imports) : RunAsync(parsed, imports, stop));
                var lacksVms = parsed.GetValue(all) && site.Domains.Any(domain => domain.IsUnreadable);
                return lacksVms || imports.Exists(import => import.Report.Problems is not []) ? 1 : 0;
            }
            finally
            {
                await Task.WhenAll(nodes.Values.Select(node => node.DisposeAsync().AsTask()));
            }
        });
        return command;
    }

    static async Task<List<VmImport>> PlanAsync(ParseResult parsed, OvirtSite site, TargetHost host, Dictionary<Guid, NodeClient> nodes)
    {
        var defined = await Virsh.ListPersistentAsync();
        var guests = (await Task.WhenAll(nodes.Values.Select(node => node.DefinitionsAsync()))).SelectMany(some => some).ToList();
        if (!host.HasKvm)
        {
            Warn("QEMU cannot use /dev/kvm on this host, so the guests are defined with an emulated CPU, which is slow");
        }
        return (parsed.GetValue(all) ? site.Vms : site.Select(parsed.GetValue(vms)!)).ConvertAll(review =>
        {
            var import = new VmImport(review, site.Names, host, nodes);
            import.Plan(defined, guests);
            if (parsed.GetValue(all) && review.SkipReason is { } reason)
            {
                import.Skip(reason);
            }
            return import;
        });
    }

    static async Task RunAsync(ParseResult parsed, List<VmImport> imports, CancellationToken stop)
    {
        if (!parsed.GetValue(yes) || imports is [])
        {
            Print(parsed, imports.Select(import => import.Report));
            if (!imports.Exists(import => import.IsFeasible) || parsed.GetValue(json) || !Output.Confirm())
            {
                await Console.Error.WriteLineAsync($"spm: nothing was changed.{(imports is [] ? "" : " Use --yes to proceed.")}");
                return;
            }
        }
        foreach (var import in imports)
        {
            stop.ThrowIfCancellationRequested();
            await (import.IsFeasible ? import.RunAsync(parsed.GetValue(start)) : Task.CompletedTask);
            Console.Out.Write(parsed.GetValue(json) ? "" : $"{import.Report}\n");
        }
        if (parsed.GetValue(json))
        {
            Print(parsed, imports.Select(import => import.Report));
        }
    }

    static async Task PrintDefinitionsAsync(List<VmImport> imports)
    {
        foreach (var import in imports)
        {
            Console.Out.Write(import.IsFeasible && await import.PrintAsync() is { } domain ? $"{domain.Root}\n" : "");
            await Console.Error.WriteLineAsync($"{import.Report}");
        }
    }

    static Dictionary<string, string> Mappings(ParseResult parsed) => parsed.GetValue(networks)!
        .Select(typed => typed.Split('=', StringSplitOptions.TrimEntries) is [not "" and var name, not "" and var bridge] ? (name, bridge)
            : throw Refusal.Invalid($"--network takes NAME=BRIDGE, such as ovirtmgmt=br0, not '{typed}'."))
        .Reverse().DistinctBy(pair => pair.name).ToDictionary();

    /// <summary>The shared domains of this host. Their stores are read directly, so the nodes must be local.</summary>
    static async Task<List<(string Url, DomainPlace Place)>> AttachedAsync(ParseResult parsed)
    {
        var host = HostDomains.Read();
        if (host.HasGateway)
        {
            return [.. host.All.Select(one => (one.Url, Place: StorageKinds.Find(one.Options.Domain())))
                .Where(one => one.Place is SharedPlace)];
        }
        var address = CommonOptions.UrlOf(parsed, url);
        if (!address.StartsWith(LocalSocket.Scheme, StringComparison.Ordinal) && !ThisHost.IsHere(address))
        {
            throw Refusal.Invalid("'spm ovirt' reads the storage directly. Run it on a host of the pool, without --url.");
        }
        await using var node = TokenClient.OfUser(address);
        return [(address, host.All.FirstOrDefault(domain => domain.Url == address) is { } own ? StorageKinds.Find(own.Options.Domain())
            : StorageKinds.Find((await node.AskAsync(new GetDomainRequest())).Lun))];
    }

    static async Task<OvirtSite> ReadAsync(IEnumerable<DomainPlace> places, bool allowsNewTpm)
    {
        List<OvirtInventory> domains = [.. (await Task.WhenAll(places.Select(one => one.ReadOvirtAsync()))).DistinctBy(one => one.Domain)];
        domains.SelectMany(domain => domain.Warnings).ToList().ForEach(Warn);
        domains.FindAll(domain => domain.IsUnreadable).ForEach(domain => Warn($"domain {domain.Domain} has no valid OVF store, so its VMs "
            + "are missing. Run 'Update OVFs' on it in oVirt, or define the guests with virt-install --import"));
        return new OvirtSite(domains, allowsNewTpm);
    }

    static void Print(ParseResult parsed, IEnumerable<VmReport> reports) => Output.Print(parsed.GetValue(json), reports.ToList(),
        string.Join('\n', reports.Select(report => $"{report}").DefaultIfEmpty("no VMs were found in OVF stores")));

    static void Warn(string text) => Console.Error.WriteLine($"spm: warning: {PlainText.Line(text)}");
}
