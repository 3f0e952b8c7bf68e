using System.Diagnostics.Metrics;

namespace OvirtSpm.Node.Metrics;

/// <summary>The gauge <c>spm_problems</c>.</summary>
static class ProblemMetric
{
    /// <summary>These series exist while they are 0, so that a healthy pool can be told from one that nobody checks.</summary>
    static readonly (string Code, string Severity)[] always =
        [(ProblemCode.NoSpm, Severity.Critical), (ProblemCode.NoSuccessor, Severity.Warning), (ProblemCode.Unchecked, Severity.Unknown)];

    /// <param name="read">Returns null while another host reports for the pool.</param>
    public static void Add(Meter meter, Func<HealthReply?> read) => meter.CreateObservableGauge(
        "spm_problems", () => Observe(read()), null, "The pool's problems, by code and severity. One host reports them for the pool.");

    static IEnumerable<Measurement<double>> Observe(HealthReply? health)
    {
        if (health is null)
        {
            return [];
        }
        var counts = health.Problems.CountBy(problem => (problem.Code, problem.Severity)).ToDictionary();
        return counts.Keys.Union(always).Select(kind => new Measurement<double>(
            counts.GetValueOrDefault(kind), new("code", kind.Code), new("severity", kind.Severity)));
    }
}
