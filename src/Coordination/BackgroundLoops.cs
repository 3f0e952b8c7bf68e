using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace OvirtSpm.Coordination;

/// <summary>A service of a node, which runs in these loops until it is stopped.</summary>
delegate Task PeriodicService(BackgroundLoops loops, CancellationToken stop);

/// <summary>Runs the periodic services of a node or gateway. A failure that lasts is logged once, and is a warning until it ends.</summary>
sealed class BackgroundLoops(TimeProvider clock, ILogger log)
{
    static readonly TimeSpan ShortestPatience = TimeSpan.FromSeconds(10);

    readonly ConcurrentDictionary<Loop, string> reported = [];

    /// <summary>Whether another warning has the likely cause of every failure, such as an outage of the storage.</summary>
    public Func<bool> IsExcused { get; init; } = () => false;

    /// <summary>How long <see cref="IsExcused"/> may take to notice such a cause. A failure is not reported earlier.</summary>
    public TimeSpan Patience { get => field > ShortestPatience ? field : ShortestPatience; init; }

    /// <summary>Services that fail together usually have one cause, so they share one warning.</summary>
    public IReadOnlyList<WarningReply> Warnings
    {
        get
        {
            var failing = reported.ToArray().OrderBy(one => one.Key.Name, StringComparer.Ordinal).ToList();
            if (failing is [])
            {
                return [];
            }
            var others = string.Join(", ", failing.Skip(1).Select(one => $"'{one.Key.Name}'"));
            var text = failing[0].Value + (others is "" ? "" : $". These services fail too: {others}");
            return [new WarningReply(WarningReply.Care, text) { Code = ProblemCode.ServiceFailed }];
        }
    }

    /// <inheritdoc cref="EveryAsync(string, Func{TimeSpan}, Func{Task}, CancellationToken)"/>
    public Task EveryAsync(string name, TimeSpan pause, Func<Task> step, CancellationToken stop) =>
        EveryAsync(name, () => pause, step, stop);

    /// <summary>Runs the step now, and again after each pause, until it is stopped. No failure ends the loop.</summary>
    /// <param name="step">It is awaited even after the stop. If it may hang, it must observe the token.</param>
    public async Task EveryAsync(string name, Func<TimeSpan> pause, Func<Task> step, CancellationToken stop)
    {
        var loop = new Loop(name);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await step();
                loop.Failure = null;
                if (reported.TryRemove(loop, out _))
                {
                    log.Info($"the background service '{name}' works again");
                }
            }
            catch (Exception failed)
            {
                if (!stop.IsCancellationRequested)
                {
                    Note(loop, failed);
                }
            }
            await Ticker.PauseAsync(pause(), clock, stop);
        }
        reported.TryRemove(loop, out _);
    }

    /// <summary>Health reports a missing SPM and a silent node by itself, and a failover causes both.</summary>
    static bool IsAboutAnotherNode(Exception failed) =>
        failed is Refusal { Code: RefusalCode.NotLeader } or Refusal { SilentNode: not null } or Refusal { IsHostJoining: true };

    void Note(Loop loop, Exception failed)
    {
        var text = $"the background service '{loop.Name}' keeps failing: {Secrets.Redact(failed.Message).TrimEnd('.')}";
        if (loop.Failure != failed.GetType())
        {
            Defects.Note(failed, $"the background service '{loop.Name}'");
            DiagnosticLog.Node.Debug($"the background service '{loop.Name}' has failed: {failed.Message}");
        }
        if (loop.Failure is null || IsAboutAnotherNode(failed) || IsExcused())
        {
            loop.FailsSince = clock.GetTimestamp();
        }
        loop.Failure = failed.GetType();
        if (clock.GetElapsedTime(loop.FailsSince) >= Patience)
        {
            if (!reported.ContainsKey(loop))
            {
                log.Warn(text);
            }
            reported[loop] = text;
        }
    }

    sealed class Loop(string name)
    {
        public string Name => name;

        /// <summary>The type of the last step's exception; null if that step succeeded.</summary>
        public Type? Failure { get; set; }

        public long FailsSince { get; set; }
    }
}
