using System.CommandLine;
using System.Diagnostics;
using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.References;
using OvirtSpm.Guests.Saves;
using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.GuestCommands;
using OvirtSpm.SpmNode.Settings;
using OvirtSpm.SpmNode.Setup;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm libvirt setup</c> and <c>hook</c>.</summary>
static class LibvirtVerbs
{
    /// <summary>R47: how long to wait for a node that is not ready. While the hook waits, libvirt cannot even list its domains.</summary>
    static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(5), RetryDelay = TimeSpan.FromMilliseconds(250);

    static readonly Option<string> url = CommonOptions.Url();

    public static Command Create() => new("libvirt", "Integration with libvirt") { FullCommands.Create("libvirt setup"), Hook() };

    public static Command Setup()
    {
        var json = CommonOptions.Json();
        var command = new Command("setup", "Set up this host's libvirt: the storage pool 'spm' for the disks' paths, and the hook and "
            + "AppArmor rules if the package has not installed them.") { url, json };
        command.SetAction(async parsed =>
        {
            await using var node = CommonOptions.NodeAt(parsed, url);
            var suffix = DomainRoute.Current?.Chosen is { Name: not DomainSet.First and var name } ? $"-{name}" : "";
            var (pool, directory) = (DomainDisks.LibvirtPool + suffix, (await node.PublishPathsAsync()).Directory);
            var asJson = parsed.GetValue(json);
            var changed = await LibvirtSetup.RunAsync(pool, directory, asJson ? Console.Error.WriteLine : Console.Out.WriteLine);
            Output.PrintChange(asJson, new { Pool = pool, Directory = directory }, changed,
                $"libvirt's storage pool '{pool}' covers the paths of the disks in {directory}");
        });
        return command.In(DomainScope.EachShared);
    }

    static Command Hook()
    {
        var words = new Argument<string[]>("argument")
        {
            Description = "libvirt's arguments: the domain's name, the operation, and two more",
            Arity = new ArgumentArity(2, 4),
        };
        var command = new Command("hook", "Attach or detach the disks of a domain whose XML is on stdin. libvirt runs this command.")
        { words, url };
        command.SetAction(async (parsed, stop) =>
        {
            var operation = parsed.GetValue(words)![1];
            var xml = await Console.In.ReadToEndAsync(stop);
            try
            {
                if (operation == "release")
                {
                    DefinitionHook.NoteEnd(DomainXml.Parse(xml), parsed.GetValue(words)!.ElementAtOrDefault(3));
                }
                if (operation is "migrate" or "restore" or "prepare" or "release")
                {
                    await RunHookAsync(parsed, operation, DomainXml.Parse(xml), stop);
                }
            }
            catch (Exception failed) when (operation == "restore" && HasManagedSave(parsed.GetValue(words)![0]))
            {
                Console.WriteLine(RefusedRestore.Mark(DomainXml.Parse(xml), PlainText.Line(failed.Message)));
            }
            catch (Refusal invalid) when (invalid.Code == RefusalCode.Invalid)
            {
                // Avoid exit code 2, from which the hook script concludes that spm is too old to have this command.
                throw Refusal.Conflict(invalid.Message);
            }
            catch (Refusal refused) when (operation == "prepare")
            {
                RefusedStart.Record(DomainXml.Parse(xml).Uuid, refused);
                throw;
            }
        });
        return command.In(DomainScope.None);
    }

    static async Task RunHookAsync(ParseResult parsed, string operation, DomainXml domain, CancellationToken stop)
    {
        if (operation == "prepare")
        {
            RefusedRestore.ThrowIfMarked(domain);
        }
        var (host, start) = (HostDomains.Read(), new BootStart(domain));
        var layers = domain.Disks.SelectMany(disk => disk.Layers).ToList();
        var isStart = operation == "prepare" || operation == "restore" && HasManagedSave(domain.Name);
        var mayDefer = layers.Exists(NeedsNode) && start.RecordCall() && isStart;
        var timeout = mayDefer ? TimeSpan.Zero : ReadyTimeout;
        var request = new LibvirtHookRequest(operation, Excerpt(domain)) { IsAutostart = mayDefer ? true : null };
        try
        {
            // Call only the nodes that serve this guest's disks, so that a hung storage domain does not delay other guests.
            var replies = await Task.WhenAll(host.HasGateway && parsed.GetValue(url) is null
                ? layers.Where(layer => DiskPaths.EndsWithUuid(layer.Path)).GroupBy(layer => OwnerOf(layer, host))
                    .Select(own => CallAsync(parsed, request, domain, own, own.Key, timeout, stop))
                : [CallAsync(parsed, request, domain, layers, null, timeout, stop)]);
            await DefinitionHook.FollowAsync(operation, domain, replies);
            PrintWith(domain, [.. replies.SelectMany(one => one.Reply?.Disks ?? []).Select(xml => new DomainDisk(XElement.Parse(xml)))]);
        }
        catch (Refusal later) when (mayDefer && later is { Code: RefusalCode.Unavailable, IsUnknownRoute: false })
        {
            start.Defer(Excerpt(domain));
            throw Refusal.Unavailable($"{later.Message} The node will start '{domain.Name}' once it has joined its pool.");
        }
        if (operation == "prepare")
        {
            start.Clear();
        }
    }

    static bool HasManagedSave(string name) => File.Exists(LibvirtFiles.SaveFile("", name));

    /// <summary>libvirt restores the domain that the hook prints, or the saved one if it prints nothing.</summary>
    static void PrintWith(DomainXml domain, List<DomainDisk> current)
    {
        current.ForEach(disk => domain.Disks.First(saved => saved.Target == disk.Target).Element.ReplaceWith(disk.Element));
        if (current.Count > 0)
        {
            Console.WriteLine(domain.Root.ToString(SaveOptions.DisableFormatting));
        }
    }

    /// <summary>Extracts only the XML that the node needs: the rest may be large, and may contain passwords.</summary>
    static string Excerpt(DomainXml domain) => new XElement(
        "domain", domain.Root.Element("name"), domain.Root.Element("uuid"),
        new XElement("metadata", domain.Root.Elements("metadata").Elements()
            .Where(entry => entry.Name == MetadataEntries.Revision || MetadataEntries.BelongsToRun(entry))),
        domain.HasOwnMonitor ? new XElement(DomainXml.Qemu + "commandline",
            new XElement(DomainXml.Qemu + "arg", new XAttribute("value", "-qmp"))) : null,
        new XElement("devices", domain.Disks.Select(disk => disk.Element), domain.Root.Elements("devices").Elements("tpm")))
        .ToString(SaveOptions.DisableFormatting);

    static HostDomain OwnerOf(DomainLayer layer, HostDomains host) => host.All.FirstOrDefault(domain =>
        domain.Name != DomainSet.First && (layer.Path.StartsWith($"{domain.Options.State}/", StringComparison.Ordinal)
            || domain.Options.Uuid is { } uuid
            && LvmDeviceName.Unescape(layer.Path).Contains(uuid, StringComparison.Ordinal)))
        ?? host.Find(DomainSet.First) ?? host.Home;

    /// <param name="owner">The storage domain of the layers; null on a host that has only one.</param>
    /// <returns>The node's address, and its reply unless it was not needed.</returns>
    static async Task<(string Url, LibvirtReply? Reply)> CallAsync(
        ParseResult parsed, LibvirtHookRequest request, DomainXml domain, IEnumerable<DomainLayer> layers, HostDomain? owner,
        TimeSpan timeout, CancellationToken stop)
    {
        var operation = request.Operation;
        var isNeeded = operation != "release" && layers.Any(NeedsNode);
        var address = owner?.Url ?? CommonOptions.UrlOf(parsed, url);
        for (var began = Stopwatch.GetTimestamp(); ; await Task.Delay(RetryDelay, stop))
        {
            try
            {
                await using var node = TokenClient.OfUser(address, TimeSpan.FromSeconds(operation == "release" ? 30 : 120));
                return (address, await node.HookAsync(request));
            }
            catch (Refusal refused) when (!isNeeded
                && (operation == "release" || refused.Code is RefusalCode.Unavailable or RefusalCode.Unsupported))
            {
                // The node detects a stopped guest by itself, and a guest with manually activated disks can start without the node.
                return (address, null);
            }
            catch (Refusal refused) when (operation == "prepare" && refused.Code is RefusalCode.Conflict or RefusalCode.NotFound)
            {
                await DefinitionHook.RepublishAsync(address, domain);
                throw;
            }
            catch (Refusal later) when (later is { Code: RefusalCode.Unavailable, IsUnknownRoute: false })
            {
                var isDown = later.TransportError is not null;
                if (Stopwatch.GetElapsedTime(began) >= timeout)
                {
                    throw !isDown ? later : Refusal.Unavailable($"the disks of domain '{domain.Name}' need this host's node, which does "
                        + $"not respond ({later.TransportError}). Start it with 'systemctl start {Shell.Word(owner?.Unit ?? "spm-node")}'. "
                        + "If it is "
                        + "already running, 'systemctl status' on that unit shows what it is waiting for.");
                }
            }
        }
    }

    /// <summary>Whether a path certainly belongs to the node. A guest without such a disk must not wait for the node.</summary>
    static bool NeedsNode(DomainLayer layer) => layer.Path.StartsWith("/run/spm/", StringComparison.Ordinal)
        || layer.Path.StartsWith($"{SocketPlace.AttachedStates}/", StringComparison.Ordinal)
        || layer.Type == "volume" && layer.Path.StartsWith($"{DomainDisks.LibvirtPool}/", StringComparison.Ordinal);
}
