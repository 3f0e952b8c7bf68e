using System.CommandLine;
using System.Text;
using System.Xml;
using System.Xml.Linq;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Hosts;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm guest register</c>, <c>unregister</c> and <c>start</c>.</summary>
static class DefinitionVerbs
{
    const int LongestXmlBytes = 4 << 20;
    const string Anywhere = "auto";

    public static Command Register()
    {
        var file = new Option<string>("--file") { Description = "take the definition from this XML file instead of libvirt" };
        var restart = new Option<string>("--restart")
        {
            Description = "on: the SPM keeps the guest running; off: it does not. By default, the setting stays",
        }.AcceptOnlyFromAmong("on", "off");
        var command = Verb(
            "register", "Store a libvirt guest's definition, UEFI variables and TPM in the pool, so that any host can start it. Repeat "
            + "the command after 'virsh edit' or 'virsh domrename'.",
            RegisterAsync,
            guest => $"is registered at revision {guest.Revision}{(guest.Restart == true ? ", and marked for restarts" : "")}");
        command.Options.Insert(0, file);
        command.Options.Insert(1, restart);
        return command;

        async Task<DefinitionReply> RegisterAsync(NodeClient node, string guest, ParseResult parsed)
        {
            bool? isMarked = parsed.GetValue(restart) is { } word ? word == "on" : null;
            var registered = await node.RegisterGuestAsync(guest, parsed.GetValue(file) is { } path ? ReadXml(path) : null, isMarked);
            await (await OtherHostsAsync(node)).WarnOfClashesAsync(registered);
            return registered;
        }
    }

    public static Command Unregister()
    {
        var force = new Option<bool>("--force")
        {
            Description = "give up the definitions and firmware state of its snapshots, and an interrupted restore in place",
        };
        var command = Verb(
            "unregister",
            "Remove a guest's definition from the pool. It keeps its disks, and becomes an ordinary libvirt domain of the host.",
            UnregisterAsync, _ => "is unregistered");
        command.Options.Insert(0, force);
        return command;

        async Task<DefinitionReply> UnregisterAsync(NodeClient node, string guest, ParseResult parsed)
        {
            // With --domain, a repetition must not find the guest's other record.
            var removed = DomainRoute.Current is { IsNamed: true }
                ? (await node.StepAsync(new DefinitionStep.Unregister(guest) { Direct = true, Force = parsed.GetValue(force) })).Guest!
                : await node.UnregisterGuestAsync(guest, parsed.GetValue(force));
            await (await OtherHostsAsync(node)).WarnOfLeftoversAsync(removed);
            return removed;
        }
    }

    public static Command Start()
    {
        var force = new Option<bool>("--force")
        {
            Description = "start it also on a host that is not among its hosts, and give up its saved memory and data on another host",
        };
        var command = Verb(
            "start", "Define a registered guest in the host's libvirt, and start it with its UEFI variables and TPM.",
            StartAsync, guest => $"is running on '{guest.Host}'");
        command.Options.Single(option => option.Name == "--on").Description =
            $"name or host id of the host, or {Anywhere}: the guest's own, or else the one with most free memory; by default this one";
        command.Options.Insert(0, force);
        return command;

        Task<DefinitionReply> StartAsync(NodeClient node, string guest, ParseResult parsed)
        {
            var isAnywhere = parsed.GetValue<string>("--on")?.Trim() == Anywhere;
            var request = new StartGuestRequest(parsed.GetValue(force), Anywhere: isAnywhere ? true : null);
            return CommandContext.OfferDiscardAsync(node, guest, () => node.StartGuestAsync(guest, request));
        }
    }

    public static void Warn(params IEnumerable<string>? warnings) =>
        warnings?.ToList().ForEach(warning => Console.Error.WriteLine(PlainText.Line($"spm: warning: {warning}")));

    public static void Report(DefinitionReply guest)
    {
        Warn(guest.Warnings);
        foreach (var path in guest.Kept ?? [])
        {
            Console.Error.WriteLine(PlainText.Line($"spm: the former definition and firmware state are kept in {path}"));
        }
    }

    /// <summary>Registers a guest that another command has set up. That command has succeeded even if this fails.</summary>
    public static async Task TryRegisterAsync(NodeClient node, string guest)
    {
        try
        {
            Report(await node.RegisterGuestAsync(guest));
        }
        catch (Refusal failed)
        {
            Warn($"only this host has the guest's definition until 'spm guest register' succeeds: {failed.Message}");
        }
    }

    static async Task<OtherDefinitions> OtherHostsAsync(NodeClient node) =>
        new(CommandContext.Create(), node.Address, (await node.StatusAsync()).Name);

    public static Command Verb(
        string name, string description, Func<NodeClient, string, ParseResult, Task<DefinitionReply>> call,
        Func<DefinitionReply, string> result)
    {
        var guest = new Argument<string>("guest") { Description = "name or UUID of the libvirt domain" };
        var (on, url, json) = (CommonOptions.On(), CommonOptions.Url(), CommonOptions.Json());
        var command = new Command(name, description) { guest, on, url, json };
        command.SetAction(async parsed =>
        {
            var isPlaced = name == "start" && parsed.GetValue(on)?.Trim() == Anywhere;
            await using var node = await CommonOptions.NodeAt(parsed, url).OnAsync(isPlaced ? null : parsed.GetValue(on));
            var reply = await call(node, parsed.GetValue(guest)!, parsed);
            Report(reply);
            Output.Print(parsed.GetValue(json), reply, PlainText.Line($"guest '{reply.Name}' {result(reply)}"));
        });
        return command.In(DomainScope.Home);
    }

    static string ReadXml(string path)
    {
        using var file = File.Exists(path) ? File.OpenRead(path) : throw Refusal.NotFound($"'{path}' is not a file.");
        var bytes = new byte[LongestXmlBytes + 1];
        using var content = new MemoryStream(bytes, 0, file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false));
        if (content.Length > LongestXmlBytes)
        {
            throw Refusal.Invalid($"{path} is not the XML of a libvirt domain: It is too large.");
        }
        try
        {
            Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
            using var reader = XmlReader.Create(content);
            return $"{XElement.Load(reader)}";
        }
        catch (XmlException wrong)
        {
            throw Refusal.Invalid($"{path} is not the XML of a libvirt domain, or not in the encoding that it declares: {wrong.Message}");
        }
    }
}
