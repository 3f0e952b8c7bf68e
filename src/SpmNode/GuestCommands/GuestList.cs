using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm guest list --all</c>: the registered guests, and those that any host watches.</summary>
sealed class GuestList(bool withAddresses, bool asJson)
{
    public async Task PrintAsync(NodeClient node)
    {
        var (guests, disks, runs) = await ReadAsync(node);
        Print(WithSpace(guests.Select(RowOf), disks), runs, namesDomains: false);
    }

    /// <summary>A guest with disks in several domains is listed once, under the one that has its record.</summary>
    public async Task<int> PrintAsync(DomainRoute route, string? on)
    {
        var answers = await DomainQuery.AskAsync(
            TokenClient.OfUser, route.All, async node => await ReadAsync(await node.OnAsync(on)), DomainQuery.ScanTimeout);
        var namesakes = answers.SelectMany(answer => answer.Value?.Guests ?? []).ToLookup(guest => guest.Name);
        var all = answers.SelectMany(answer => answer.Value?.Guests ?? [], (answer, guest) =>
            RowOf(Health.GuestVerdict.AcrossDomains(guest, namesakes[guest.Name])) with { DomainName = answer.Domain.Name }).ToList();
        var once = all.GroupBy(guest => (guest.Name, guest.Host)).SelectMany(same =>
            same.Where(guest => guest.Revision is not null)
                .DefaultIfEmpty(same.First() with { Disks = [.. same.SelectMany(one => one.Disks)] }));
        var runs = answers.SelectMany(answer => answer.Value?.Runs ?? []);
        Print(WithSpace(once, answers.SelectMany(answer => answer.Value?.Disks ?? [])), runs, namesDomains: true);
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

    async Task<Listing> ReadAsync(NodeClient node)
    {
        var runs = withAddresses ? node.AllGuestRunsAsync() : Task.FromResult<IReadOnlyList<GuestRunReply>>([]);
        var guests = await node.DefinitionsAsync(all: true);
        foreach (var host in (await node.HostsAsync()).Where(host => host.MayAnswer() && host.Reached == false))
        {
            CommandContext.Note($"warning: '{host.Name}' does not answer, so only its registered guests are listed");
        }
        return new(guests, DiskSummary.Of(await node.AskAsync(new ListVolumesRequest())), await runs);
    }

    GuestListEntry RowOf(DefinitionReply guest) => new(guest.Name, guest.Verdict?.State ?? guest.State, guest.Host, guest.Revision)
    {
        Restart = guest.Restart, Wanted = guest.Wanted, Reason = guest.Verdict?.Reason, Autostart = guest.Autostart, Order = guest.Order,
        Hosts = guest.Hosts, MemoryBytes = guest.MemoryBytes, Disks = guest.Disks, Macs = withAddresses ? guest.Macs ?? [] : null,
    };

    static GuestListEntry WithRun(GuestListEntry guest, IEnumerable<GuestRunReply> runs)
    {
        if (runs.MaxBy(one => one.Agent == GuestRunReply.Answered) is { } run)
        {
            return guest with { Macs = run.Macs, Addresses = run.Addresses, Agent = run.Agent };
        }
        var isUnanswered = guest is { State: DefinitionReply.Running, Revision: not null };
        return guest with { Addresses = [], Agent = isUnanswered ? GuestRunReply.Silent : null };
    }

    void Print(List<GuestListEntry> guests, IEnumerable<GuestRunReply> runs, bool namesDomains)
    {
        if (withAddresses)
        {
            var byGuest = runs.ToLookup(run => (run.Name, (string?)run.Host));
            guests = guests.ConvertAll(guest => WithRun(guest, byGuest[(guest.Name, guest.Host)]));
        }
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
        if (withAddresses)
        {
            columns.RemoveAll(column => column.Title is not ("DOMAIN" or "GUEST" or "STATE" or "HOST"));
            columns.Add(("MAC", true, one => one.Macs is [_, ..] ? string.Join(',', one.Macs) : "–"));
            columns.Add(("ADDRESSES", true, one => GuestInfoVerb.AddressesOf(one.Agent, one.Addresses)));
        }
        Output.WriteTable(
            [.. columns.Select(column => column.Title)], guests.Select(one => columns.Select(column => column.Of(one)).ToArray()));
    }

    sealed record Listing(IReadOnlyList<DefinitionReply> Guests, IReadOnlyList<DiskSummary> Disks, IReadOnlyList<GuestRunReply> Runs);
}
