using System.Text.Json.Serialization;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <param name="Revision">Null for a guest that is not registered.</param>
/// <param name="DomainName">Set if the list covers several domains.</param>
sealed record GuestListEntry(string Name, string State, string? Host, string? Revision, string? DomainName = null)
{
    /// <inheritdoc cref="DefinitionReply.Restart"/>
    public bool? Restart { get; init; }

    /// <inheritdoc cref="DefinitionReply.Wanted"/>
    public string? Wanted { get; init; }

    /// <inheritdoc cref="DefinitionReply.Reason"/>
    public string? Reason { get; init; }

    /// <inheritdoc cref="DefinitionReply.Autostart"/>
    public bool? Autostart { get; init; }

    /// <inheritdoc cref="DefinitionReply.Order"/>
    public int? Order { get; init; }

    /// <inheritdoc cref="DefinitionReply.Hosts"/>
    public IReadOnlyList<string>? Hosts { get; init; }

    /// <summary>Null for a guest that is not registered.</summary>
    public long? MemoryBytes { get; init; }

    /// <summary>The space of its writable disks and their snapshots, in all domains.</summary>
    public long UsedBytes { get; init; }

    /// <summary>The ids of those disks, or the UUIDs of their tops.</summary>
    [JsonIgnore]
    public IReadOnlyList<string> Disks { get; init; } = [];
}

/// <summary><c>spm guest list --all</c>: the registered guests, and those that any host watches.</summary>
static class GuestList
{
    public static async Task PrintAsync(NodeClient node, bool asJson)
    {
        var (guests, disks) = await ReadAsync(node);
        Print(WithSpace(guests.Select(RowOf), disks), asJson, namesDomains: false);
    }

    /// <summary>A guest with disks in several domains is listed once, under the one that has its record.</summary>
    public static async Task<int> PrintAsync(DomainRoute route, string? on, bool asJson)
    {
        var answers = await DomainQuery.AskAsync(
            TokenClient.OfUser, route.All, async node => await ReadAsync(await node.OnAsync(on)), DomainQuery.ScanTimeout);
        var namesakes = answers.SelectMany(answer => answer.Value?.Guests ?? []).ToLookup(guest => guest.Name);
        var all = answers.SelectMany(answer => answer.Value?.Guests ?? [], (answer, guest) =>
            RowOf(Health.GuestVerdict.AcrossDomains(guest, namesakes[guest.Name])) with { DomainName = answer.Domain.Name }).ToList();
        var once = all.GroupBy(guest => (guest.Name, guest.Host)).SelectMany(same =>
            same.Where(guest => guest.Revision is not null)
                .DefaultIfEmpty(same.First() with { Disks = [.. same.SelectMany(one => one.Disks)] }));
        Print(WithSpace(once, answers.SelectMany(answer => answer.Value?.Disks ?? [])), asJson, namesDomains: true);
        // Not every domain has the host that --on names.
        var failed = answers.Where(answer => answer.Failure is { } why
            && (answers.All(other => other.Value is null) || why.Code is not (RefusalCode.NotFound or RefusalCode.Unsupported)));
        return failed
            .Select(answer => Failures.Report($"domain '{answer.Domain.Name}': {answer.Failure!.Message}", $"{answer.Failure.Code}"))
            .DefaultIfEmpty(0).Max();
    }

    static List<GuestListEntry> WithSpace(IEnumerable<GuestListEntry> guests, IEnumerable<DiskSummary> disks)
    {
        var tops = disks.Where(disk => VolumePart.IsTop(disk.Top)).ToList();
        var (byId, byVolume) = (tops.ToLookup(disk => disk.Top.DiskId), tops.ToLookup(disk => disk.Top.Volume));
        long UsedBy(GuestListEntry guest) =>
            guest.Disks.SelectMany(id => byId[id].Concat(byVolume[id])).Distinct().Sum(one => one.UsedBytes);
        return [.. guests.Select(guest => guest with { UsedBytes = UsedBy(guest) })];
    }

    static async Task<Listing> ReadAsync(NodeClient node)
    {
        var guests = await node.DefinitionsAsync(all: true);
        foreach (var host in (await node.HostsAsync()).Where(host => host.MayAnswer() && host.Reached == false))
        {
            CommandContext.Note($"warning: '{host.Name}' does not answer, so only its registered guests are listed");
        }
        return new(guests, DiskSummary.Of(await node.AskAsync(new ListVolumesRequest())));
    }

    static GuestListEntry RowOf(DefinitionReply guest) => new(guest.Name, guest.Verdict?.State ?? guest.State, guest.Host, guest.Revision)
    {
        Restart = guest.Restart, Wanted = guest.Wanted, Reason = guest.Verdict?.Reason, Autostart = guest.Autostart, Order = guest.Order,
        Hosts = guest.Hosts, MemoryBytes = guest.MemoryBytes, Disks = guest.Disks,
    };

    static void Print(List<GuestListEntry> guests, bool asJson, bool namesDomains)
    {
        if (asJson)
        {
            Output.WriteJson(guests);
            return;
        }
        // The columns of settings appear only if a guest has one.
        var columns = new List<(string Title, bool IsShown, Func<GuestListEntry, string> Of)>
        {
            ("DOMAIN", namesDomains, one => one.DomainName!), ("GUEST", true, one => one.Name), ("STATE", true, one => one.State),
            ("HOST", true, one => one.Host ?? "–"), ("REVISION", true, one => one.Revision ?? "–"),
            ("RESTART", guests.Exists(one => one.Restart == true), one => one.Restart == true ? "on" : "off"),
            ("AUTOSTART", guests.Exists(one => one.Autostart == true), one => one.Autostart == true ? "on" : "off"),
            ("ORDER", guests.Exists(one => one.Order is not null), one => one.Order is { } order ? $"{order}" : "–"),
            ("HOSTS", guests.Exists(one => one.Hosts is not null), one => string.Join(',', DefinitionReply.HostWords(one.Hosts))),
            ("MEMORY", true, one => one.MemoryBytes is { } bytes ? SizeText.Format(bytes) : "–"),
            ("USED", true, one => SizeText.Format(one.UsedBytes)),
        }.FindAll(column => column.IsShown);
        Output.WriteTable(
            [.. columns.Select(column => column.Title)], guests.Select(one => columns.Select(column => column.Of(one)).ToArray()));
    }

    sealed record Listing(IReadOnlyList<DefinitionReply> Guests, IReadOnlyList<DiskSummary> Disks);
}
