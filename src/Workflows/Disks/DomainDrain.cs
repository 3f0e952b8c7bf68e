using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Disks;

/// <summary>Closes a domain and moves its disks, one at a time. It keeps no state, and can be repeated.</summary>
/// <param name="node">The node of the domain to drain.</param>
sealed class DomainDrain(WorkflowContext context, NodeClient node)
{
    static readonly TimeSpan SurveyTimeout = TimeSpan.FromSeconds(30);

    readonly DomainNode source = context.Domains.All.First(domain => domain.Url == node.Address);

    async Task<T> AskAsync<T>(DomainNode domain, IPoolRequest<T> request)
    {
        await using var there = context.Connect(domain.Url);
        return await there.AskAsync(request);
    }

    public async Task RunAsync(DrainDomainRequest asked)
    {
        var chosen = asked.To is [_, ..] named ? named.Select(name => context.Domains.Get(name ?? "")) : context.Domains.All;
        var candidates = chosen.Except([source]).ToList();
        var targets = await Task.WhenAll((await TargetsAsync(candidates)).Select(async target =>
            (Domain: target, Volumes: await AskAsync(target.Node, new ListVolumesRequest()))));
        var volumes = await AskAsync(source, new ListVolumesRequest());
        var steps = DrainPlan.Build(volumes, targets.Select(one => (one.Domain, one.Volumes.Select(volume => volume.Volume).ToHashSet())));
        if ((await node.AskAsync(new GetDomainRequest())).Space.State == "closed")
        {
            await RelinkEarlierMovesAsync(targets.Select(one => (one.Domain.Node, one.Volumes)));
        }
        await node.AskAsync(new SpaceRequest(State: "closed"));
        // An interrupted move may have removed a disk here before its copy became usable.
        var unfinished = targets.SelectMany(one => one.Volumes.Where(copy => copy is { State: "arriving", Role: "leaf" }
            && volumes.All(volume => volume.Volume != copy.Volume)).Select(copy => new DrainStep(copy, one.Domain.Node)));
        steps.InsertRange(0, unfinished);
        foreach (var (index, step) in steps.Index())
        {
            context.Stop.ThrowIfCancellationRequested();
            context.Progress.Step = ((double)index / steps.Count, 1.0 / steps.Count);
            await RunAsync(step, asked);
        }
        var left = (await AskAsync(source, new ListVolumesRequest())).Count;
        context.Progress.Change(details => details with { Left = left });
        if (left > 0 || context.Progress.Details.Moves?.Any(move => move.Error is not null) == true)
        {
            throw Refusal.Conflict(
                $"the drain is incomplete; volumes left in '{source.Name}': {left}. Fix the causes, and repeat the command.");
        }
    }

    /// <summary>A move outlives the drain that started it, which then has not updated libvirt's definitions.</summary>
    async Task RelinkEarlierMovesAsync(IEnumerable<(DomainNode Domain, IReadOnlyList<VolumeReply> Volumes)> targets)
    {
        var liveTasks = await PoolHosts.TasksAsync(context, node, host => host.GuestTasksAsync());
        foreach (var (domain, volumes) in targets)
        {
            await using var there = context.Connect(domain.Url);
            var moved = liveTasks.Concat(await there.TasksAsync()).Where(task => task is { Kind: "move", State: "done" })
                .Select(task => task.Result?.Volume).ToHashSet();
            foreach (var volume in volumes.Where(volume => moved.Contains(volume.Volume)))
            {
                await new DomainPair(context, source.Url, domain.Url).RelinkAsync(volume);
            }
        }
    }

    async Task<List<Placement>> TargetsAsync(List<DomainNode> candidates)
    {
        var answers = await Placement.SurveyAsync(context.Connect, [source, .. candidates], SurveyTimeout);
        if (answers.FirstOrDefault(answer => answer.Value is null) is { Failure: { } why } silent)
        {
            throw new Refusal(why.Code, $"domain '{silent.Domain.Name}': {why.Message} Nothing was changed."
                + (silent.Domain == source ? "" : " Choose other domains with --to-domain."));
        }
        var from = answers[0].Value!;
        if (!from.IsShared)
        {
            throw Refusal.Unsupported($"'{source.Name}' is on local storage. Copy its disks with 'spm volume create --from'.");
        }
        var open = answers.Skip(1).Select(answer => answer.Value!).Where(target => target is { IsShared: true, IsOpen: true }).ToList();
        var usable = open.FindAll(target => target.Hosts.IsSupersetOf(from.Hosts));
        if (usable is not [])
        {
            return usable;
        }
        var problem = open is [var first, ..]
            ? $"domain '{first.Node.Name}' is not attached on {string.Join(", ", from.Hosts.Except(first.Hosts))}"
            : "there is no other active shared domain";
        throw Refusal.Conflict($"{problem}. Nothing was changed. Run 'spm domain attach' on every host first.");
    }

    async Task RunAsync(DrainStep step, DrainDomainRequest asked)
    {
        var volume = step.Volume;
        var pair = new DomainPair(context, source.Url, step.To.Url) { DropsInternalSnapshots = asked.DropInternalSnapshots };
        string? error = null;
        try
        {
            if (DrainPlan.IsTemplate(volume))
            {
                await DependentGuests.RefuseSavedAsync(context, source.Url, volume.Volume);
                await pair.RelinkAsync(await pair.ReplicateAsync(volume.Volume));
                await HandOverProtectionAsync(step);
                await AskAsync(source, new DeleteVolumeRequest(volume.Volume));
            }
            else
            {
                await pair.MoveAsync(volume.Volume, asked.BytesPerSecond, needsSnapshots: true);
            }
        }
        catch (Refusal gone) when (gone.Code == RefusalCode.NotFound)
        {
            // The volume was deleted meanwhile, or is arriving from a third domain.
            return;
        }
        catch (Refusal refused)
        {
            error = refused.Message;
        }
        var outcome = new DrainedDisk(volume.Volume, volume.Alias, step.To.Name, error);
        context.Progress.Change(details => details with { Moves = [.. details.Moves ?? [], outcome] });
    }

    /// <summary>A protected template moves like any other, unless a disk that stays still needs it.</summary>
    async Task HandOverProtectionAsync(DrainStep step)
    {
        var (template, volumes) = (step.Volume.Volume, await AskAsync(source, new ListVolumesRequest()));
        if (volumes.Any(one => one.Volume == template && one.Protected == true) && volumes.All(one => one.Parent != template))
        {
            await AskAsync(step.To, new VolumeChange.Protect(On: true) { Volume = template });
            await AskAsync(source, new VolumeChange.Protect(On: false) { Volume = template });
        }
    }
}
