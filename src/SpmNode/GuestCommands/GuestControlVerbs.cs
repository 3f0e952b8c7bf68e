using System.CommandLine;
using System.Globalization;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm guest stop</c>, <c>discard-memory</c> and <c>set</c>.</summary>
static class GuestControlVerbs
{
    public static Command Stop()
    {
        var force = new Option<bool>("--force") { Description = "cut the guest's power, instead of pressing its power button" };
        var command = DefinitionVerbs.Verb(
            "stop", "Shut a registered guest down, on whichever host it runs. It stays off until it is started again.",
            (node, guest, parsed) => node.StopGuestAsync(guest, new(parsed.GetValue(force))),
            guest => guest.State == DefinitionReply.Moving ? "is off, and still blocked" : $"is {guest.State}");
        command.Options.Insert(0, force);
        return command;
    }

    public static Command DiscardMemory()
    {
        var guest = new Argument<string>("guest") { Description = "name or UUID of the libvirt domain" };
        var (on, url, json) = (CommonOptions.On(), CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("discard-memory", "Give up a guest's saved memory, which is like a power cut.")
        {
            guest, on, url, json,
        };
        command.SetAction(async parsed =>
        {
            await using var node = await CommonOptions.NodeAt(parsed, url).OnAsync(parsed.GetValue(on));
            var reply = await node.DiscardMemoryAsync(parsed.GetValue(guest)!);
            DefinitionVerbs.Warn(reply.Warnings);
            Output.Print(parsed.GetValue(json), reply, PlainText.Line($"guest '{reply.Guest}' has no saved memory"));
        });
        return command.In(DomainScope.Home);
    }

    public static Command Set()
    {
        var restart = Switch("--restart", "on: the SPM keeps the guest running; off: it does not");
        var autostart = Switch("--autostart", "on: the guest starts at the boot of its host; off: it does not");
        var order = new Option<string>("--order")
        {
            Description = $"0 to {GuestSettingsRequest.HighestOrder}, or none: the pool starts the lower orders first",
        };
        var hosts = new Option<string[]>("--hosts")
        {
            Description = "the hosts on which the pool may start the guest, separated by commas, or all",
        };
        var memory = new Option<string>("--memory") { Description = "its memory from its next start on, such as 4G" };
        var cpus = new Option<int?>("--cpus") { Description = "the number of its processors from its next start on" };
        var isHardware = false;
        var command = DefinitionVerbs.Verb(
            "set", "Change a registered guest's memory and processors, and when and where the pool starts it.",
            SetAsync, guest => isHardware ? DescribeHardware(guest) : Describe(guest));
        foreach (var option in new Option[] { hosts, order, autostart, restart, cpus, memory })
        {
            command.Options.Insert(0, option);
        }
        return command;

        Task<DefinitionReply> SetAsync(NodeClient node, string guest, ParseResult parsed)
        {
            var removesOrder = parsed.GetValue(order)?.Trim() == "none";
            var request = new GuestSettingsRequest(
                IsOn(parsed.GetValue(restart)), IsOn(parsed.GetValue(autostart)), removesOrder ? null : OrderOf(parsed.GetValue(order)),
                HostsOf(parsed.GetValue(hosts) ?? []), removesOrder)
            {
                MemoryBytes = parsed.GetValue(memory) is { } size ? MemoryOf(size) : null, Cpus = parsed.GetValue(cpus),
            };
            isHardware = request.ChangesDefinition;
            return node.SetGuestAsync(guest, request);
        }
    }

    static Option<string> Switch(string name, string description) =>
        new Option<string>(name) { Description = description }.AcceptOnlyFromAmong("on", "off");

    static bool? IsOn(string? word) => word is null ? null : word == "on";

    /// <summary>virt-install counts a bare number in MiB, and the other commands of spm in bytes.</summary>
    static long MemoryOf(string text) => int.TryParse(text, CultureInfo.InvariantCulture, out var number) && number is > 0 and < 1 << 24
        ? throw Refusal.Invalid($"'{text}' has no unit. Give one, as in {number}{(number < 256 ? 'G' : 'M')}.") : Sizes.Parse(text);

    static int? OrderOf(string? text)
    {
        if (text is null)
        {
            return null;
        }
        return int.TryParse(text, CultureInfo.InvariantCulture, out var order) ? order
            : throw Refusal.Invalid($"'{text}' is not an order. Give a number from 0 to {GuestSettingsRequest.HighestOrder}, or none.");
    }

    static string[]? HostsOf(string[] lists)
    {
        var names = string.Join(',', lists).Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return names switch
        {
            ["all"] => [],
            [] => lists is [] ? null : throw Refusal.Invalid("--hosts names no host. Give their names, or all."),
            _ => names,
        };
    }

    static string DescribeHardware(DefinitionReply guest) => $"gets {SizeText.Format(guest.MemoryBytes ?? 0)} of memory and "
        + $"{guest.Cpus} processor{(guest.Cpus == 1 ? "" : "s")} at its next start";

    static string Describe(DefinitionReply guest) =>
        $"has restart {Word(guest.Restart)}, autostart {Word(guest.Autostart)}, order {(guest.Order is { } order ? $"{order}" : "none")} "
        + $"and hosts {string.Join(',', DefinitionReply.HostWords(guest.Hosts))}";

    static string Word(bool? isOn) => isOn == true ? "on" : "off";
}
