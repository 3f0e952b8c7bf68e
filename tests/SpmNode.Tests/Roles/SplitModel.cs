using OvirtSpm.Api.Client;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.SpmNode.Tests.Roles;

/// <summary>The product's decisions about the network on every host of a pool, in steps of half a second. Host 0 is the SPM.</summary>
/// <remarks>
/// As in Akka, each host sends heartbeats to the next nine in a shuffled ring, misses one after 3 to 4.5 s, and each second passes what it
/// knows to one random member.
/// </remarks>
sealed class SplitModel
{
    const int Sample = 9;

    static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(500);

    readonly Random random;
    readonly ModelHost[] hosts;
    readonly Isolation isolation = new();
    readonly ApiProbes confirmation;
    readonly List<(TimeSpan At, Action Complete)> timeouts = [];
    Func<int, int, bool> passes = (_, _) => true;
    TimeSpan changedAt;

    public SplitModel(int count, int seed)
    {
        random = new Random(seed);
        var ring = Enumerable.Range(0, count).ToArray();
        random.Shuffle(ring);
        hosts = [.. Enumerable.Range(0, count).Select(id => new ModelHost(this, id, SampleOf(ring, id)))];
        confirmation = new ApiProbes(isolation);
        Run(seconds: 2);
        Now += TimeSpan.FromMinutes(1);
    }

    public TimeSpan Now { get; private set; }

    public int Probes { get; private set; }

    /// <summary>The hosts that read all reports from the storage each second.</summary>
    public int Readers => hosts.Count(host => host.NeedsReports);

    /// <summary>The pairs in which the first host now calls the second unreachable.</summary>
    public int FailedPairs => hosts.Sum(host => host.Failed);

    /// <summary>How long after the last change of the network the SPM has stepped down; null if it has not.</summary>
    public TimeSpan? SteppedDownAfter { get; private set; }

    /// <summary>The pairs in which the first host has ever called the second unreachable.</summary>
    public HashSet<(int Host, int Other)> Accusations { get; } = [];

    /// <summary>Hosts with the same side reach each other.</summary>
    public void Split(Func<int, int> sideOf) => Connect((from, to) => sideOf(from) == sideOf(to));

    /// <param name="connects">Whether the first host can open a connection to the second. Heartbeats need both directions.</param>
    public void Connect(Func<int, int, bool> connects) => (passes, changedAt) = (connects, Now);

    /// <summary>Gossip brings a returning host's stale observations to every member.</summary>
    public void AccuseAll() => Array.ForEach(hosts, host => host.Rumors.UnionWith(Enumerable.Range(0, hosts.Length)));

    public void Run(int seconds)
    {
        for (var end = Now + TimeSpan.FromSeconds(seconds); Now < end && SteppedDownAfter is null;)
        {
            Now += Tick;
            timeouts.FindAll(timeout => timeout.At <= Now).ForEach(timeout => timeout.Complete());
            timeouts.RemoveAll(timeout => timeout.At <= Now);
            Array.ForEach(hosts, host => host.Step());
            isolation.Update(Now, hosts[0].Now);
            confirmation.Step(Now, hosts[0]);
            SteppedDownAfter = isolation.WhyStepDown(Now) is null ? null : Now - changedAt;
        }
    }

    static int[] SampleOf(int[] ring, int id) =>
        [.. Enumerable.Range(1, Math.Min(Sample, ring.Length - 1)).Select(step => ring[(Array.IndexOf(ring, id) + step) % ring.Length])];

    bool IsLinked(int one, int other) => passes(one, other) && passes(other, one);

    Task<T> AfterTimeout<T>(T result)
    {
        var completion = new TaskCompletionSource<T>();
        timeouts.Add((Now + NodeSocket.AnswerLimit, () => completion.SetResult(result)));
        return completion.Task;
    }

    sealed class ModelHost : INetworkView
    {
        readonly SplitModel model;
        readonly int id;
        readonly Dictionary<int, TimeSpan> missedAfter;
        readonly Dictionary<int, HostHint> hints = [];
        readonly HostProbes probes;
        readonly NetworkReports reports = new();
        (ulong Sequence, int Count) published;

        public ModelHost(SplitModel model, int id, int[] sample)
        {
            (this.model, this.id) = (model, id);
            missedAfter = sample.ToDictionary(other => other, _ => TimeSpan.FromMilliseconds(model.random.Next(3000, 4500)));
            probes = new HostProbes(ProbeAsync);
        }

        public NetworkView? Now { get; private set; }

        /// <summary>The members that this host's gossip calls unreachable.</summary>
        public HashSet<int> Rumors { get; } = [];

        public bool NeedsReports => NetworkView.NeedsReports(isSpm: id == 0, probes.Answering, hints.Count);

        public int Failed => Others.Count(probes.HasFailed);

        IEnumerable<int> Others => Enumerable.Range(0, model.hosts.Length).Where(other => other != id);

        public Task<bool[]> ProbeAsync() => model.AfterTimeout<bool[]>([.. Others.Select(other => model.IsLinked(id, other))]);

        public void Step()
        {
            var now = model.Now;
            foreach (var other in Others)
            {
                hints[other] = HintOf(other);
            }
            Gossip();
            probes.Step(now, hints, isSpm: id == 0);
            model.Accusations.UnionWith(Others.Where(probes.HasFailed).Select(other => (id, other)));
            var answering = probes.Answering;
            if (!probes.IsSurveying && reports.IsDue(now, answering, isWhole: answering == hints.Count))
            {
                reports.Published(now, answering);
                published = (published.Sequence + 1, answering);
            }
            if (id == 0)
            {
                ReadReports(now);
            }
        }

        HostHint HintOf(int other)
        {
            if (!missedAfter.TryGetValue(other, out var delay))
            {
                return Rumors.Contains(other) ? HostHint.Doubted : HostHint.Unsuspected;
            }
            var isLate = hints.GetValueOrDefault(other) == HostHint.Missed || model.Now - model.changedAt >= delay;
            var isMissed = isLate && !model.IsLinked(id, other);
            if (isMissed)
            {
                Rumors.Add(other);
            }
            return isMissed ? HostHint.Missed : HostHint.Answering;
        }

        void Gossip()
        {
            var partner = model.random.Next(model.hosts.Length);
            if (model.Now.Milliseconds == 0 && partner != id && model.IsLinked(id, partner))
            {
                model.hosts[partner].Rumors.UnionWith(Rumors);
            }
        }

        void ReadReports(TimeSpan now)
        {
            foreach (var other in Others.Where(_ => now.Milliseconds == 0))
            {
                reports.Read(now, other, model.hosts[other].published.Sequence, model.hosts[other].published.Count);
            }
            Now = NetworkView.Of([.. Others.Select(other => reports.Of(now, other, probes.IsReached(other), mayLead: true))]);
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
