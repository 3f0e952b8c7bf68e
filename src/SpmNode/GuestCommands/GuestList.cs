using OvirtSpm.Monitor.Guests;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <param name="Revision">Null for a guest that is not registered.</param>
/// <param name="DomainName">Set if the list covers several domains.</param>
sealed record GuestListEntry(string Name, string State, string? Host, string? Revision, string? DomainName = null)
{
    /// <inheritdoc cref="DefinitionReply.Restart"/>
    public bool? Restart { get; init; }
}

/// <summary><c>spm guest list --all</c>: the registered guests, and those that any host watches.</summary>
static class GuestList
{
    public static async Task PrintAsync(NodeClient node, bool asJson) => Print(await ReadAsync(node), asJson, namesDomains: false);

    /// <summary>A guest with disks in several domains is listed once, under the one that has its record.</summary>
    public static async Task<int> PrintAsync(DomainRoute route, string? on, bool asJson)
    {
        var answers = await DomainQuery.AskAsync(
            TokenClient.OfUser, route.All, async node => await ReadAsync(await node.OnAsync(on)), DomainQuery.ScanTimeout);
        var all = answers
            .SelectMany(answer => answer.Value ?? [], (answer, guest) => guest with { DomainName = answer.Domain.Name }).ToList();
        var once = all.GroupBy(guest => (guest.Name, guest.Host)).SelectMany(same =>
            same.Where(guest => guest.Revision is not null).DefaultIfEmpty(same.First()));
        Print([.. once], asJson, namesDomains: true);
        // Not every domain has the host that --on names.
        var failed = answers.Where(answer => answer.Failure is { } why
            && (answers.All(other => other.Value is null) || why.Code is not (RefusalCode.NotFound or RefusalCode.Unsupported)));
        return failed
            .Select(answer => Failures.Report($"domain '{answer.Domain.Name}': {answer.Failure!.Message}", $"{answer.Failure.Code}"))
            .DefaultIfEmpty(0).Max();
    }

    static async Task<List<GuestListEntry>> ReadAsync(NodeClient node)
    {
        var registered = await node.DefinitionsAsync();
        var watched = await ReadWatchedAsync(node);
        // A guest that was renamed in libvirt is watched under its new name. During a migration, two hosts watch it.
        var byAddress = watched.OrderBy(one => one.Guest.State != "running").ToLookup(one => one.Guest.Qmp);
        var addresses = registered.Select(guest => LibvirtAddress.Of(guest.Uuid)).ToHashSet();
        return
        [
            .. registered.Select(guest => Describe(guest, byAddress[LibvirtAddress.Of(guest.Uuid)].FirstOrDefault())),
            .. watched.Where(one => !addresses.Contains(one.Guest.Qmp))
                .Select(one => new GuestListEntry(one.Guest.Name, one.Guest.State, one.Host, null)),
        ];
    }

    /// <summary>The record only knows that a run has begun. The guest's node knows whether it is paused.</summary>
    static GuestListEntry Describe(DefinitionReply guest, Watched? seen)
    {
        var state = guest.State == DefinitionReply.Running && seen is not null && seen.Host == guest.Host ? seen.Guest.State : guest.State;
        return new(guest.Name, state, guest.Host, guest.Revision) { Restart = guest.Restart };
    }

    static async Task<List<Watched>> ReadWatchedAsync(NodeClient node)
    {
        var own = await node.StatusAsync();
        var names = (await node.HostsAsync()).Where(host => PoolHosts.MayAnswer(host) && host.HostId != own.HostId)
            .ToDictionary(host => $"{host.HostId}", host => host.Name);
        var others = await Task.WhenAll(names.Select(host => PoolHosts.CollectAsync<Watched>(
            TokenClient.OfUser, node.Address, [host.Key],
            async there => [.. (await there.GuestsAsync()).Select(guest => new Watched(host.Value, guest))],
            (_, _) => CommandContext.Note($"warning: '{host.Value}' does not answer, so only its registered guests are listed"))));
        return [.. (await node.GuestsAsync()).Select(guest => new Watched(own.Name, guest)), .. others.SelectMany(some => some)];
    }

    static void Print(List<GuestListEntry> guests, bool asJson, bool namesDomains)
    {
        if (asJson)
        {
            Output.WriteJson(guests);
            return;
        }
        string[] columns = ["DOMAIN", "GUEST", "STATE", "HOST", "REVISION", "RESTART"];
        var first = namesDomains ? 0 : 1;
        var end = guests.Exists(one => one.Restart == true) ? columns.Length : columns.Length - 1;
        Output.WriteTable(columns[first..end], guests.Select(one => RowOf(one)[first..end]));

        static string[] RowOf(GuestListEntry one) =>
            [one.DomainName!, one.Name, one.State, one.Host ?? "–", one.Revision ?? "–", one.Restart == true ? "on" : "off"];
    }

    sealed record Watched(string Host, GuestReply Guest);
}
