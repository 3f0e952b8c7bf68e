using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm guest clone</c>.</summary>
static class GuestCloneVerb
{
    static readonly Argument<string> guest = WholeGuestCall.Guest();
    static readonly Argument<string[]> names = new("name") { Description = "names of the new guests", Arity = ArgumentArity.OneOrMore };
    static readonly Option<string> snapshot = new("--snapshot") { Description = "copy this snapshot of the guest, which may be running" };
    static readonly Option<bool> restart = new("--restart") { Description = "mark the new guests, so that the SPM keeps them running" };
    static readonly Option<bool> start = new("--start") { Description = "start each new guest on the host with most free memory" };
    static readonly Option<bool> ifAbsent = new("--if-absent") { Description = "skip the names that a guest has already" };
    static readonly Option<string> url = CommonOptions.Url(), request = WholeGuestCall.Request();
    static readonly Option<bool> json = CommonOptions.Json();

    public static Command Create()
    {
        var command = new Command("clone", "Copy a stopped guest, or a snapshot of any guest. A copy has new addresses, an empty TPM, "
            + "and its own host name if the guest has a cloud-init seed.")
        {
            guest, names, snapshot, restart, start, ifAbsent, request, url, json,
        };
        command.SetAction(RunAsync);
        return command.In(DomainScope.Home);
    }

    static async Task RunAsync(ParseResult parsed, CancellationToken stop)
    {
        var call = new WholeGuestCall(CommonOptions.UrlOf(parsed, url), parsed.GetValue(request), parsed.GetValue(json), stop);
        var reply = await call.RunAsync("cloning", RequestOf(parsed));
        if (reply.Guest is null)
        {
            call.Print(reply, "");
            return;
        }
        List<CloneReply> clones = [.. reply.Clones ?? [new(reply.Guest, Changed: true, HasFixedAddress: false) { IsNew = true }]];
        await using var node = CommonOptions.NodeAt(parsed, url);
        for (var at = 0; at < clones.Count; at++)
        {
            var sentence = clones[at].IsNew ? $"cloned guest '{parsed.GetValue(guest)!.Trim()}' to '{clones[at].Guest.Name}'"
                : $"guest '{clones[at].Guest.Name}' exists already";
            // A guest that has run before may have been stopped on purpose.
            if (parsed.GetValue(start) && clones[at] is { Guest.Host: null, HasFixedAddress: false })
            {
                clones[at] = clones[at] with { Guest = await StartAsync(node, clones[at].Guest.Name), Changed = true };
                sentence += $", which is running on '{clones[at].Guest.Host}'";
            }
            else if (clones[at].IsNew)
            {
                await TryDefineAsync(node, clones[at].Guest.Name);
            }
            if (!parsed.GetValue(json))
            {
                Console.Out.WriteLine(PlainText.Line(sentence));
            }
        }
        if (parsed.GetValue(json))
        {
            Output.WriteJson(reply with { Changed = clones.Exists(one => one.Changed), Guest = clones[0].Guest, Clones = clones });
        }
        RefuseFixedAddress(parsed, clones);
    }

    static CloneGuestRequest RequestOf(ParseResult parsed)
    {
        var copies = parsed.GetValue(names)!.Select(name => name.Trim()).ToList();
        return new(copies is [var only] ? only : null, parsed.GetValue(restart))
        {
            Disk = parsed.GetValue(guest)!.Trim(), Names = copies.Count > 1 ? copies : null, Snapshot = parsed.GetValue(snapshot),
            IfAbsent = parsed.GetValue(ifAbsent) ? true : null,
        };
    }

    /// <summary>Another host may have made the copy, but the user's next virsh command runs here, if this host has libvirt.</summary>
    static async Task TryDefineAsync(NodeClient node, string copy)
    {
        if (await Refusal.OrNullAsync(() => node.RecordStepAsync(copy, new RecordStep.Read())) is not { Record.IsDefinedHere: true })
        {
            await Refusal.OrNullAsync(() => node.StepAsync(new DefinitionStep.Define(copy)));
        }
    }

    static async Task<DefinitionReply> StartAsync(NodeClient node, string copy)
    {
        try
        {
            var started = await node.StartGuestAsync(copy, new(Anywhere: true));
            DefinitionVerbs.Report(started);
            return started;
        }
        catch (Refusal)
        {
            CommandContext.Note($"guest '{copy}' was created. To start it, run 'spm guest start {Shell.Name(copy, "--on auto")}', or "
                + "repeat the command with --if-absent");
            throw;
        }
    }

    static void RefuseFixedAddress(ParseResult parsed, List<CloneReply> clones)
    {
        if (clones.Find(one => one.HasFixedAddress)?.Guest is { } first && (parsed.GetValue(start) || parsed.GetValue(restart)))
        {
            var held = Health.Words.Names([.. clones.Where(one => one.HasFixedAddress).Select(one => one.Guest.Name)]);
            var word = Shell.Guest(first.Name, first.Uuid);
            throw Refusal.Conflict($"the seed has a fixed address, so these clones exist, but were neither started nor marked: {held}. "
                + $"Give each its own seed, as with 'spm guest detach {word} DRIVE' and 'spm guest attach {word} SEED --read-only'. Then "
                + "repeat the command with --if-absent.");
        }
    }
}
