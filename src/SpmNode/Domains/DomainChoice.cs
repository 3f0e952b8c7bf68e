using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>Chooses a command's domain: the one that has the named volume, guest or task, or the best one for a new volume.</summary>
sealed class DomainChoice(DomainRoute route)
{
    readonly WorkflowContext context = CommandContext.Create() with { Domains = route };

    /// <param name="on">The host whose guests are searched; null for this one.</param>
    public async Task<DomainRoute> ChooseAsync(DomainScope scope, string? on = null)
    {
        if (scope is DomainScope.NewVolume volume)
        {
            return await PlaceAsync(volume);
        }
        if (route.Chosen is not null)
        {
            return route;
        }
        var found = await FindAsync(scope, on);
        return route with { Chosen = found ?? route.All[0], IsFallback = found is null, IsProvisional = scope == DomainScope.Deferred };
    }

    static string Names<T>(IEnumerable<Answer<DomainNode, T>> answers) =>
        string.Join(" and ", answers.Select(one => $"'{one.Domain.Name}'"));

    async Task<DomainNode?> FindAsync(DomainScope scope, string? on)
    {
        if (scope is DomainScope.OfVolumes(var volumes, var onlyReads, _))
        {
            var found = await Task.WhenAll(volumes.Select(volume => VolumeAsync(volume, acceptsReplicas: onlyReads, onlyReads)));
            var domains = found.SelectMany(matches => matches.Take(1)).DistinctBy(match => match.Domain).ToList();
            return domains.Count < 2 ? domains.FirstOrDefault()?.Domain
                : throw Refusal.Invalid($"the disks are in the domains {Names(domains)}. Run the command once for each domain.");
        }
        if (scope is DomainScope.OfGuest(var guest))
        {
            var watching = await GuestDomains.FindAsync(context, guest, on);
            return watching.Count < 2 ? watching.FirstOrDefault()?.Domain : throw Refusal.Invalid(
                $"guest '{guest}' has disks in the domains {Names(watching)}. Run the command once for each, with --domain.");
        }
        if (scope is DomainScope.OfTask(var task))
        {
            var answers = await DomainQuery.AskAsync(context.Connect, route.All, async node =>
                await (await node.AtTaskAsync(task)).TaskAsync(task));
            // A domain that is between two SPMs may have the task.
            return answers.FirstOrDefault(answer => answer.Value is not null)?.Domain
                ?? answers.FirstOrDefault(answer => TaskWatch.IsBetweenSpms(answer.Failure))?.Domain;
        }
        return scope == DomainScope.NamedForGuest
            ? throw Refusal.Invalid("this host has several domains. Specify the one with the guest's disks with --domain.") : null;
    }

    /// <param name="acceptsReplicas">Whether to accept a template that exists in several domains under one UUID.</param>
    async Task<List<Answer<DomainNode, VolumeReply>>> VolumeAsync(string reference, bool acceptsReplicas, bool onlyReads = false)
    {
        var answers = await DomainQuery.AskAsync(context.Connect, route.All, node => node.AskAsync(new GetVolumeRequest(reference)));
        // As within a domain, an alias wins over a UUID prefix. The unfinished copy of a move is not the volume.
        var matches = answers.Where(answer => answer.Value is not null)
            .GroupBy(answer => (answer.Value!.State != "arriving", answer.Value.Alias == reference.Trim())).MaxBy(rank => rank.Key)
            ?.ToList() ?? [];
        if (matches is [] || !onlyReads && !Guid.TryParse(reference, out _))
        {
            DomainQuery.RefuseSilent(answers, $"'{reference}'");
        }
        var areReplicas = matches.TrueForAll(one => one.Value!.Role == "template" && one.Value.Volume == matches[0].Value!.Volume);
        return matches.Count < 2 || acceptsReplicas && areReplicas ? matches : throw Refusal.Invalid(
            $"'{reference}' exists in the domains {Names(matches)}. Nothing was changed. Specify one of them with --domain.");
    }

    async Task<DomainRoute> PlaceAsync(DomainScope.NewVolume asked)
    {
        if (route.Chosen is null && asked.IsRepeated)
        {
            throw Refusal.Invalid("a repeated request must go to the same domain as the first one. Specify it with --domain.");
        }
        var chosen = route.Chosen ?? await ExistingAsync(asked);
        if ((asked.Parent ?? asked.Source) is not { } reference)
        {
            chosen ??= asked.IsForHome ? route.All[0] : await Placement.ChooseAsync(context, route.All, []);
            return route with { Chosen = chosen };
        }
        if (chosen is not null && await HasAsync(chosen, reference)
            || await VolumeAsync(reference, acceptsReplicas: true) is not [{ Value: { } volume, Domain: var origin }, ..] matches)
        {
            return route with { Chosen = chosen ?? route.All[0] };
        }
        var holders = matches.ConvertAll(match => match.Domain);
        var canCross = asked.Parent is null || volume.Role == "template";
        chosen ??= canCross ? await Placement.ChooseAsync(context, route.All, holders) : origin;
        if (holders.Contains(chosen))
        {
            return route with { Chosen = chosen };
        }
        if (asked is { Parent: null, IsOneOfMany: true })
        {
            throw Refusal.Unsupported("--count cannot copy from another domain. Copy the volume once, and use --count with that copy.");
        }
        return canCross ? route with { Chosen = chosen, Origin = origin, OriginVolume = volume.Volume } : throw Refusal.Conflict(
            $"'{reference}' is in domain '{origin.Name}', and only a template can be a parent in another one. Copy it with --from.");
    }

    async Task<bool> HasAsync(DomainNode domain, string reference) =>
        await DomainQuery.AskOneAsync(context.Connect, domain.Url, node => node.AskAsync(new GetVolumeRequest(reference))) is var answer
        && (DomainQuery.IsSilent(answer.Failure) || answer.Value is { State: not "arriving" });

    /// <summary>The domain that already has the UUID, or the unique alias, and so has to answer the request.</summary>
    async Task<DomainNode?> ExistingAsync(DomainScope.NewVolume asked)
    {
        foreach (var name in new[] { asked.Uuid, asked.UniqueAlias }.OfType<string>())
        {
            if (await VolumeAsync(name, acceptsReplicas: true) is [var first, ..])
            {
                return first.Domain;
            }
        }
        return null;
    }
}
