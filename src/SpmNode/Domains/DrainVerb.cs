using System.CommandLine;
using OvirtSpm.SpmNode.Cli;

namespace OvirtSpm.SpmNode.Domains;

/// <summary><c>spm domain drain</c>: closes a domain and moves its disks, one at a time. It keeps no state, and can be repeated.</summary>
sealed class DrainVerb(DomainNode source, long bytesPerSecond, bool asJson, CancellationToken stop)
{
    readonly List<Outcome> outcomes = [];

    public static Command Create()
    {
        var name = new Argument<string>("name") { Description = "as shown by 'spm domain list'" };
        var to = new Option<string[]>("--to-domain") { Description = "move only to this domain; may be repeated" };
        var (speed, url, json) = (RunningGuest.Speed(), CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("drain", "Close a domain, and move its disks, snapshots and templates to other domains while the "
            + "guests run. If it is interrupted, repeat the command.") { name, to, speed, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            var route = DomainRoute.Current = await DomainList.RouteAsync(parsed, url);
            var source = route.Get(parsed.GetValue(name)!);
            var targets = (parsed.GetValue(to) is [_, ..] named ? named.Select(route.Get) : route.All).Except([source]).ToList();
            return await new DrainVerb(source, RunningGuest.SpeedOf(parsed, speed), parsed.GetValue(json), stop).RunAsync(targets);
        });
        return command.In(DomainScope.None);
    }

    static async Task<T> AskAsync<T>(DomainNode domain, IPoolRequest<T> request)
    {
        await using var node = TokenClient.OfUser(domain.Url);
        return await node.AskAsync(request);
    }

    async Task<int> RunAsync(List<DomainNode> candidates)
    {
        var targets = await Task.WhenAll((await TargetsAsync(candidates)).Select(async target =>
            (Domain: target, Volumes: await AskAsync(target.Node, new ListVolumesRequest()))));
        var volumes = await AskAsync(source, new ListVolumesRequest());
        var steps = DrainPlan.Build(volumes, targets.Select(one => (one.Domain, one.Volumes.Select(volume => volume.Volume).ToHashSet())));
        await using var node = TokenClient.OfUser(source.Url);
        await SpaceVerb.ChangeAsync(node, new SpaceRequest(State: "closed"));
        // An interrupted move may have removed a disk here before its copy became usable.
        var unfinished = targets.SelectMany(one => one.Volumes.Where(copy => copy is { State: "arriving", Role: "leaf" }
            && volumes.All(volume => volume.Volume != copy.Volume)).Select(copy => new DrainStep(copy, one.Domain.Node)));
        foreach (var step in unfinished.Concat(steps))
        {
            stop.ThrowIfCancellationRequested();
            await RunAsync(step);
        }
        var left = (await AskAsync(source, new ListVolumesRequest())).Count;
        Output.Print(asJson, new { Volumes = outcomes, Left = left }, left > 0 ? $"domain '{source.Name}' is closed"
            : $"domain '{source.Name}' is closed and empty. Remove it from each host with 'spm domain detach {source.Name}'");
        return left == 0 && outcomes.TrueForAll(outcome => outcome.Error is null) ? 0 : Failures.Report(
            $"the drain is incomplete; volumes left in '{source.Name}': {left}. Fix the causes, and repeat the command.",
            nameof(RefusalCode.Conflict));
    }

    async Task<List<Placement>> TargetsAsync(List<DomainNode> candidates)
    {
        var answers = await Placement.SurveyAsync([source, .. candidates]);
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
        return open.FindAll(target => target.Hosts.IsSupersetOf(from.Hosts)) is [_, ..] usable ? usable : throw Refusal.Conflict(
            (open is [var first, ..] ? $"domain '{first.Node.Name}' is not attached on {string.Join(", ", from.Hosts.Except(first.Hosts))}"
                : "there is no other active shared domain") + ". Nothing was changed. Run 'spm domain attach' on every host first.");
    }

    async Task RunAsync(DrainStep step)
    {
        var (volume, pair) = (step.Volume, new DomainPair(source.Url, step.To.Url, asJson, stop));
        string? error = null;
        try
        {
            if (DrainPlan.IsTemplate(volume))
            {
                await pair.RelinkAsync(await pair.ReplicateAsync(volume.Volume));
                await AskAsync(source, new DeleteVolumeRequest(volume.Volume));
            }
            else
            {
                await pair.MoveAsync(volume.Volume, bytesPerSecond, needsSnapshots: true);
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
        outcomes.Add(new Outcome(volume.Volume, volume.Alias, step.To.Name, error));
        if (!asJson)
        {
            Console.Out.WriteLine(PlainText.Line(
                $"{volume.Alias ?? volume.Volume}: {(error is null ? $"moved to {step.To.Name}" : $"not moved: {error}")}"));
        }
    }

    sealed record Outcome(string Volume, string? Alias, string To, string? Error);
}
