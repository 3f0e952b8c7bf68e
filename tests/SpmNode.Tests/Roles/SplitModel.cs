using OvirtSpm.Api.Client;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.SpmNode.Tests.Roles;

/// <summary>The product's decisions about the network on every host of a pool, in steps of half a second. Host 0 is the SPM.</summary>
sealed class SplitModel
{
    readonly ModelHost[] hosts;
    readonly Isolation isolation = new();
    readonly List<(TimeSpan At, Action Complete)> timeouts = [];
    Func<int, int, bool> passes = (_, _) => true;
    TimeSpan changedAt;

    /// <param name="seed">Chooses the moment at which the model is handed over, and when each host reads the reports.</param>
    /// <param name="preferred">The hosts below this id have a preference, and so come first.</param>
    public SplitModel(int count, int seed, int preferred = 0)
    {
        var random = new Random(seed);
        var all = Enumerable.Range(0, count).Select(id => new Candidate(id, id < preferred ? 50 : 0, MayLead: true)).ToList();
        hosts = [.. all.Select(own => new ModelHost(this, own, all, TimeSpan.FromSeconds(-random.Next(10))))];
        Run(seconds: 12 + random.Next(6));
    }

    public TimeSpan Now { get; private set; }

    public int Probes { get; private set; }

    public int Reports { get; private set; }

    /// <summary>The hosts that read all reports from the storage each second.</summary>
    public int Readers => hosts.Count(host => host.Reach.NeedsReports);

    /// <summary>The pairs in which the first host now calls the second unreachable.</summary>
    public int FailedPairs => hosts.Sum(host => host.Failed.Count());

    /// <summary>How long after the last change of the network the SPM has stepped down; null if it has not.</summary>
    public TimeSpan? SteppedDownAfter { get; private set; }

    /// <summary>The pairs in which the first host has ever called the second unreachable.</summary>
    public HashSet<(int Host, int Other)> Accusations { get; } = [];

    /// <summary>Hosts with the same side reach each other.</summary>
    public void Split(Func<int, int> sideOf) => Connect((from, to) => sideOf(from) == sideOf(to));

    /// <param name="connects">Whether the first host can open a connection to the second.</param>
    public void Connect(Func<int, int, bool> connects) => (passes, changedAt) = (connects, Now);

    public void Run(int seconds)
    {
        for (var end = Now + TimeSpan.FromSeconds(seconds); Now < end && SteppedDownAfter is null;)
        {
            Now += TimeSpan.FromMilliseconds(500);
            timeouts.FindAll(timeout => timeout.At <= Now).ForEach(timeout => timeout.Complete());
            timeouts.RemoveAll(timeout => timeout.At <= Now);
            Array.ForEach(hosts, host => host.Step());
            isolation.Update(Now, hosts[0].Reach.View);
            SteppedDownAfter = isolation.WhyStepDown(Now) is null ? null : Now - changedAt;
        }
    }

    Task<T> AfterTimeout<T>(T result)
    {
        var completion = new TaskCompletionSource<T>();
        timeouts.Add((Now + NodeSocket.AnswerLimit, () => completion.SetResult(result)));
        return completion.Task;
    }

    sealed class ModelHost
    {
        readonly SplitModel model;
        readonly int id;
        (ulong Sequence, int Count) published;
        TimeSpan readAt, nextAt;

        public ModelHost(SplitModel model, Candidate own, List<Candidate> all, TimeSpan readAt)
        {
            (this.model, id, this.readAt) = (model, own.Host, readAt);
            Reach = new PeerReach(ProbeAsync);
            Reach.List(own, all.Where(other => other != own));
        }

        public PeerReach Reach { get; }

        public IEnumerable<int> Failed => Reach.Probed.Where(Reach.HasFailed);

        public void Step()
        {
            var now = model.Now;
            if (now < nextAt)
            {
                return;
            }
            if (now - readAt >= (Reach.NeedsReports ? NetworkView.ReadEvery : TimeSpan.FromSeconds(10)))
            {
                readAt = now;
                foreach (var other in model.hosts.Where(other => other != this))
                {
                    Reach.Read(now, other.id, other.published.Sequence, other.published.Count);
                }
            }
            Reach.Step(now, spm: 0);
            nextAt = now + Reach.Pause;
            model.Accusations.UnionWith(Failed.Select(other => (id, other)));
            if (Reach.IsReportDue(now))
            {
                model.Reports++;
                published = (published.Sequence + 1, Reach.Count);
                Reach.Published(now, published.Count);
            }
        }

        Task<ProbeResult> ProbeAsync(int other, bool mustConnectBack)
        {
            model.Probes++;
            if (!model.passes(id, other))
            {
                return model.AfterTimeout(ProbeResult.Failed);
            }
            var isOneWay = mustConnectBack && !model.passes(other, id);
            return isOneWay ? model.AfterTimeout(ProbeResult.OneWay) : Task.FromResult(ProbeResult.Reached);
        }
    }
}
