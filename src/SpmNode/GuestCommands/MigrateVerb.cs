using System.CommandLine;
using OvirtSpm.Guests.Restarts;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm guest migrate GUEST</c>, and the options of every command that migrates libvirt's guests.</summary>
sealed class MigrateVerb
{
    readonly Option<bool> force = new("--force") { Description = "also migrate to a host with another CPU" };

    readonly Option<int?> timeout = new("--timeout")
    {
        Description = "give up a migration after this many seconds; by default, after 5 minutes without progress",
    };

    readonly Option<string> transport = new Option<string>("--transport")
    {
        Description = "tcp sends the memory unencrypted, over libvirt's own connection; the others mean the default",
    }.AcceptOnlyFromAmong("ssh", "tls", "tcp");

    public Command AddTo(Command command)
    {
        command.Add(force);
        command.Add(timeout);
        command.Add(transport);
        return command;
    }

    public MigrateGuestRequest RequestOf(ParseResult parsed, string? to) =>
        new(to?.Trim(), parsed.GetValue(force), parsed.GetValue(timeout), parsed.GetValue(transport));

    public static async Task RunAsync(string url, string guest, MigrateGuestRequest request, bool asJson, CancellationToken stop)
    {
        await using var node = TokenClient.OfUser(url);
        await MigrationHosts.RequireUpgradedAsync(node);
        var done = await new WholeGuestCall(url, id: null, asJson, stop).SendAsync("migrating", request with { Disk = guest.Trim() });
        var hasMoved = done.Details?.Changed == true;
        var result = hasMoved ? EvacuatedGuest.Migrated : EvacuatedGuest.Stayed;
        var outcome = new EvacuatedGuest(done.Volume, result) { Host = done.Details?.Host };
        var change = hasMoved ? "has migrated to" : "already runs on";
        Output.PrintChange(asJson, outcome, hasMoved, PlainText.Line($"guest '{outcome.Guest}' {change} '{outcome.Host}'"));
    }
}
