using OvirtSpm.Api.Http;
using OvirtSpm.Health;

namespace OvirtSpm.Guests.Tests.Model;

/// <summary>Keeps asking each host for its list of guests and its health, and compares them with the truth.</summary>
sealed class Surfaces(RestartModel model) : IOtherHosts
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(2), Limit = TimeSpan.FromMinutes(1);

    readonly Dictionary<GuestHost, (TimeSpan Began, Task<View> View)> asked = [];
    Truth truth;
    TimeSpan since;

    enum Truth { Off, Missing, Starting, Running }

    /// <summary>Whether the guest's owner wants it to run.</summary>
    public Func<bool> IsWanted { get; set; } = () => true;

    /// <summary>The states and headlines that any host has shown.</summary>
    public HashSet<string> Shown { get; } = [];

    TimeSpan Now => model.World.Scheduler.Now;

    public View Read(GuestHost host) => model.World.Await(AskAsync(host));

    /// <summary>Call this after every event of the scheduler.</summary>
    public void Check()
    {
        if (Observe() is var now && now != truth)
        {
            (truth, since) = (now, Now);
        }
        foreach (var host in model.World.Hosts)
        {
            var isKnown = asked.TryGetValue(host, out var last);
            if (isKnown && (!last.View.IsCompleted || Now - last.Began < Interval))
            {
                continue;
            }
            if (last.View is { IsCompletedSuccessfully: true } && last.Began > since)
            {
                Judge(host, last.View.Result, last.Began - since);
            }
            _ = last.View?.Exception;
            asked[host] = (Now, AskAsync(host));
        }
    }

    /// <summary>What has happened while nothing was checked is not known.</summary>
    public void Restart() => since = Now;

    public Task<HostReport> AskAsync(string url) => model.World.Hosts.Any(host => host.IsCutOff)
        ? throw Refusal.Unavailable($"no route to {url}.")
        : model.World.Hosts.Single(host => host.Address == url).CallAsync(node => Task.FromResult(new NodePoolSource(node, null).Own()));

    public async Task<StatusReply> StatusAsync(string url) => (await AskAsync(url)).Status;

    public Task<HostLoadReply> LoadAsync(string url) => throw new NotSupportedException();

    Truth Observe()
    {
        if (model.World.Hosts.Any(host => host.Libvirt is { Running: not null, Status: "running" }))
        {
            return Truth.Running;
        }
        if (model.World.Hosts.Any(host => host.Service is not null && model.Starting.Contains(host.Process)))
        {
            return Truth.Starting;
        }
        return IsWanted() ? Truth.Missing : Truth.Off;
    }

    Task<View> AskAsync(GuestHost host) => host.CallAsync(async node =>
    {
        var source = new NodePoolSource(node, this);
        var state = await new HealthSurvey(source, host.Attachments!.Host.Clock).ReadAsync();
        var records = state.Unread.Count == 0 ? await source.DefinitionsAsync() : null;
        var guests = records is null ? [] : GuestVerdict.AllOf(state with { Records = records });
        return new View(guests.SingleOrDefault()?.Verdict, ProblemList.Of(state));
    });

    void Judge(GuestHost host, View view, TimeSpan lasted)
    {
        var problems = view.Health.Problems.Where(problem => problem.Guests.Contains("vm")).ToList();
        var said = $"{view.Guest?.State}: {view.Guest?.Reason}. {string.Join(". ", problems.Select(one => $"{one.Title}: {one.Text}"))}";
        Shown.UnionWith([view.Guest?.State ?? "", .. view.Health.Problems.Select(problem => problem.Title)]);
        var isFalse = truth switch
        {
            Truth.Running => view.Guest?.State is GuestStates.Interrupted or GuestStates.Stopped or GuestStates.Saved
                || said.Contains("is down"),
            Truth.Starting => said.Contains("has not lasted") || said.Contains("used up"),
            // A host that knows nothing may only say so.
            Truth.Missing when lasted >= Limit => view.Guest?.State == GuestStates.Running || view.Health.Verdict == Severity.Ok
                || problems is [] && !host.HasWithdrawn
                && view.Health.Problems.All(one => one.Code is not (ProblemCode.Unchecked or ProblemCode.NoHostId)),
            _ => false,
        };
        Assert.False(isFalse, $"the guest has been {truth} for {lasted.TotalSeconds:0} s, but {host.Name} says {said} "
            + $"({view.Health.Verdict}: {string.Join(", ", view.Health.Problems.Select(problem => problem.Code))})");
    }

    /// <param name="Guest">Null if the host cannot read its storage.</param>
    public sealed record View(VerdictReply? Guest, HealthReply Health);
}
