using System.CommandLine;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.GuestCommands;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm host …</c>: lists and manages the pool's hosts, and controls which of them is SPM.</summary>
static class HostCommands
{
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<bool> json = CommonOptions.Json();
    static readonly Argument<string> host = new("HOST") { Description = "name or host id" };

    public static Command Create() => new("host",
        "Hosts of the pool")
    {
        HostListVerb.Create(), HandOver(), Prefer(), Maintenance(), Fence(), ConfirmDead(), Forget(), Rekey(),
        EvacuateVerb.Create(),
        Forget().As("remove", "host forget"), FullCommands.Create("host setup"),
    };

    static Command HandOver()
    {
        var to = new Option<string>("--to") { Description = "name or host id of the next SPM; by default any host that is ready" };
        var command = new Command("handover", "Hand over the SPM role gracefully; no request is lost.") { to, url, json };
        command.SetAction(async parsed =>
        {
            await using var node = At(parsed);
            var reply = await node.HandOverAsync(new HandOverRequest(parsed.GetValue(to), null));
            Output.PrintChange(parsed.GetValue(json), reply, reply.ToHostId != reply.FromHostId, reply.ToHostId == reply.FromHostId
                ? $"'{reply.To}' (host id {reply.ToHostId}) is already the SPM"
                : $"'{reply.To}' (host id {reply.ToHostId}) took over as SPM from '{reply.From}' in {reply.Milliseconds:0} ms");
        });
        return command.In(DomainScope.Home);
    }

    static Command Prefer()
    {
        var level = new Option<int>("--level")
        {
            Description = $"0 (no preference) to {HostRecord.MostPreference}; 50 by default",
            DefaultValueFactory = _ => 50,
        };
        var command = new Command("prefer", "Prefer a host as SPM. It requests a handover and never forces one.")
            { host, level, url, json };
        command.SetAction(parsed => SetPreferenceAsync(parsed, new HostWishesRequest(parsed.GetValue(level), null)));
        return command.In(DomainScope.EachShared);
    }

    static Command Maintenance()
    {
        var state = new Argument<string>("on|off");
        state.AcceptOnlyFromAmong("on", "off");
        var bringBack = new Option<bool>("--bring-back") { Description = "with off: migrate the host's evacuated guests back to it" };
        var moves = new EvacuateVerb();
        var command = new Command("maintenance", "Set maintenance mode: the host hands over the SPM role if it has it, and never becomes "
            + "SPM. Persists across restarts.") { host, state, bringBack, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            var isOn = parsed.GetValue(state) == "on";
            if (!parsed.GetValue(bringBack))
            {
                await SetPreferenceAsync(parsed, new HostWishesRequest(null, isOn));
                return 0;
            }
            return isOn ? throw Refusal.Invalid("--bring-back goes with 'off'.")
                : await moves.RunAsync(parsed, new ReturnGuestsRequest { Disk = parsed.GetValue(host)! }, url, parsed.GetValue(json), stop);
        });
        return moves.AddTo(command).In(parsed => parsed.GetValue(bringBack) ? DomainScope.Deferred : DomainScope.EachShared);
    }

    static Command Fence()
    {
        var yes = new Option<bool>("--yes") { Description = "do not prompt for confirmation" };
        var command = new Command("fence", "Release a host's volumes. A host that has lost its storage withdraws from it. Any other is "
            + "powered off through its fence agent, and on again if it was on.") { host, yes, url, json };
        command.SetAction(async parsed =>
        {
            var which = parsed.GetValue(host)!;
            if (!parsed.GetValue(yes) && !Confirms($"End the guests of host {which}, and power it off if necessary? [y/N] "))
            {
                throw Refusal.Invalid($"host {which} was not fenced. Confirm with --yes.");
            }
            var reply = await OperatorFence.RunAsync(which, CommonOptions.UrlOf(parsed, url));
            Print(parsed, reply, OperatorFence.Describe(reply));
        });
        return command.In(DomainScope.Home);

        static bool Confirms(string question)
        {
            Console.Error.Write(Console.IsInputRedirected ? "" : question);
            return !Console.IsInputRedirected && Output.ReadAnswer().ToLowerInvariant() is "y" or "yes";
        }
    }

    static Command ConfirmDead()
    {
        var yes = new Option<string>("--yes") { Description = "the dead host's name, to confirm without a prompt" };
        var command = new Command("confirm-dead", "Confirm that a host is permanently off, "
            + "so that the volumes active on it can be deleted or used elsewhere.") { host, yes, url, json };
        command.SetAction(async parsed =>
        {
            await using var node = At(parsed);
            var which = parsed.GetValue(host)!;
            var name = parsed.GetValue(yes) ?? PromptForName(which);
            var reply = await new FailoverWait([node], null, CancellationToken.None) { IsIdempotent = false }
                .RunAsync(() => node.ConfirmDeadAsync(which, new ConfirmDeadRequest(name)));
            Print(parsed, reply, $"'{reply.Name}' (host id {reply.HostId}): {reply.Cleared.Count} "
                + $"{(reply.Cleared.Count == 1 ? "volume" : "volumes")} released"
                + (reply.Repaired > 0 ? $", {reply.Repaired} unreadable parts of its activation map rebuilt" : ""));
        });
        return command.In(DomainScope.EachShared);
    }

    static Command Forget()
    {
        var command = new Command("forget", "Remove a stopped or dead host from the pool, so that its name and host id can be used again.")
            { host, url, json };
        command.SetAction(async parsed =>
        {
            // The host id of a dead host is watched for 8 T + W before it is acquired.
            await using var node = CommonOptions.NodeAt(parsed, url, TimeSpan.FromMinutes(10));
            var reply = await node.AskAsync(new ForgetHostRequest(parsed.GetValue(host)!.Trim()));
            Output.PrintChange(parsed.GetValue(json), reply, changed: reply.Name is not null,
                PlainText.Line($"{(reply.Name is { } name ? $"forgot '{name}'; " : "")}host id {reply.HostId} is free"));
        });
        return command.In(DomainScope.EachShared);
    }

    static Command Rekey()
    {
        var on = CommonOptions.On();
        var command = new Command("rekey", "Replace a host's key, e.g. if it may be compromised. Takes up to half a minute, "
            + "without interrupting service.") { on, url, json };
        command.SetAction(async parsed =>
        {
            await using var node = await CommonOptions.NodeAt(parsed, url, TimeSpan.FromMinutes(2)).OnAsync(parsed.GetValue(on));
            var reply = await node.RekeyAsync();
            Print(parsed, reply, $"'{reply.Name}' (host id {reply.HostId}) has a new key; the old one is no longer trusted. If the old key "
                + "was compromised, the pool's CA may be too: run 'spm access ca --renew'");
        });
        return command.In(DomainScope.EachShared);
    }

    static async Task SetPreferenceAsync(ParseResult parsed, HostWishesRequest request)
    {
        await using var node = At(parsed);
        var reply = await node.SetPreferencesAsync(parsed.GetValue(host)!, request);
        Print(parsed, reply,
            $"'{reply.Name}' (host id {reply.HostId}): "
            + $"{(reply is { Maintenance: false, Preference: 0 } ? "" : PreferenceText(reply.Preference, reply.Maintenance) + "; ")}"
            + reply.Note);
    }
    static string PromptForName(string host)
    {
        if (Console.IsInputRedirected)
        {
            throw Refusal.Invalid($"confirm which host is dead: --yes NAME, with the name of host {host}.");
        }
        Console.Error.Write(
            $"If host {host} is still running, its guests' disks will be corrupted. Type its name to confirm that it is off: ");
        return Output.ReadAnswer();
    }

    static void Print<T>(ParseResult parsed, T reply, string sentence)
    {
        if (parsed.GetValue(json))
        {
            Output.WriteJson(reply);
            return;
        }
        Console.Out.WriteLine(sentence);
    }

    /// <summary>Distinguishes running nodes from other holders of a host id, such as joining nodes and other programs.</summary>
    public static string PreferenceText(int preference, bool maintenance) =>
        maintenance ? "maintenance" : preference > 0 ? $"preferred ({preference})" : "–";

    static NodeClient At(ParseResult parsed) => CommonOptions.NodeAt(parsed, url, TimeSpan.FromSeconds(20));
}
