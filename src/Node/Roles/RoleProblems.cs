using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Roles;

/// <summary>What keeps a host from its role, for people. Each kind is told once in the log, and shown for as long as it lasts.</summary>
sealed class RoleProblems(TimeProvider clock, ILogger log)
{
    /// <summary>What is tried again is tried within this time: afterwards it is over, or somebody else does it.</summary>
    static readonly TimeSpan Lasts = TimeSpan.FromMinutes(1);

    readonly Lock gate = new();
    readonly Dictionary<RoleProblem, (string Text, TimeSpan Until)> known = [];

    public IReadOnlyList<string> Current
    {
        get
        {
            lock (gate)
            {
                return [.. known.OrderBy(one => one.Key).Where(one => Now < one.Value.Until).Select(one => one.Value.Text)];
            }
        }
    }

    TimeSpan Now => clock.GetElapsedTime(0);

    /// <param name="problem">Null when it is over.</param>
    public void Set(RoleProblem kind, string? problem) => Put(kind, problem, TimeSpan.MaxValue);

    /// <summary>Something that did not work and has no end that anybody sees.</summary>
    public void Note(RoleProblem kind, string problem) => Put(kind, problem, Now + Lasts);

    /// <summary>This host has the role.</summary>
    public void Clear()
    {
        lock (gate)
        {
            known.Clear();
        }
    }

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

    /// <summary>The SPM lease was not taken.</summary>
    Lease,

    /// <summary>The lease was taken, the pool was not.</summary>
    Takeover,

    /// <summary>The lease was not given back.</summary>
    Release,

    /// <summary>No other host takes the role over.</summary>
    HandOver,

    /// <summary>The SPM keeps the role although this host is preferred.</summary>
    Request,

    /// <summary>R32: messages do not reach the others.</summary>
    Network,

    /// <summary>R36: a host keeps the SPM from being deposed.</summary>
    QuickTakeover,
}
