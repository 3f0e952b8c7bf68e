using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Roles;

/// <summary>Warnings about the election and the SPM role. Each is logged once, and shown in the status while it lasts.</summary>
sealed class RoleProblems(TimeProvider clock, ILogger log)
{
    /// <summary>How long a one-time failure is shown. By then, the operation has been retried or another host has done it.</summary>
    static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    readonly Lock gate = new();
    readonly Dictionary<RoleProblem, (string Text, TimeSpan Until)> known = [];

    public IReadOnlyList<WarningReply> Current
    {
        get
        {
            lock (gate)
            {
                var lasting = known.OrderBy(one => one.Key).Where(one => Now < one.Value.Until);
                return [.. lasting.Select(one => new WarningReply(WarningReply.Care, one.Value.Text) { Code = CodeOf(one.Key) })];
            }
        }
    }

    TimeSpan Now => clock.GetElapsedTime(0);

    public bool Has(RoleProblem kind)
    {
        lock (gate)
        {
            return known.TryGetValue(kind, out var last) && Now < last.Until;
        }
    }

    /// <param name="problem">The warning; null clears it.</param>
    public void Set(RoleProblem kind, string? problem) => Put(kind, problem, TimeSpan.MaxValue);

    /// <summary>Records a one-time failure, which expires by itself.</summary>
    public void Note(RoleProblem kind, string problem) => Put(kind, problem, Now + Lifetime);

    /// <summary>Clears all warnings. Called when this host becomes SPM.</summary>
    public void Clear()
    {
        lock (gate)
        {
            known.Clear();
        }
    }

    static string CodeOf(RoleProblem kind) => kind switch
    {
        RoleProblem.Silence => ProblemCode.NoSpm,
        RoleProblem.Network => ProblemCode.Unreachable,
        RoleProblem.Records => ProblemCode.Storage,
        _ => ProblemCode.Election,
    };

    void Put(RoleProblem kind, string? problem, TimeSpan until)
    {
        lock (gate)
        {
            var before = known.TryGetValue(kind, out var last) && Now < last.Until ? last.Text : null;
            if (problem is null)
            {
                known.Remove(kind);
                return;
            }
            known[kind] = (problem, until);
            if (problem == before)
            {
                return;
            }
        }
        log.Warn(problem);
    }
}

enum RoleProblem
{
    /// <summary>Why this host does not try to become SPM.</summary>
    Campaign,

    /// <summary>The SPM does not renew its lease any more.</summary>
    Silence,

    /// <summary>The host records cannot be read.</summary>
    Records,

    /// <summary>The SPM lease could not be acquired.</summary>
    Lease,

    /// <summary>The lease was acquired, but the takeover failed.</summary>
    Takeover,

    /// <summary>The lease could not be released.</summary>
    Release,

    /// <summary>No other host takes the role over.</summary>
    HandOver,

    /// <summary>The SPM keeps the role although this host is preferred.</summary>
    Request,

    /// <summary>R32: messages do not reach the others.</summary>
    Network,

    /// <summary>R36: a host prevents quick takeover.</summary>
    QuickTakeover,
}
