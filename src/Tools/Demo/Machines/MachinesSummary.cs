using System.Text.Json.Serialization;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Tools.Demo.Machines;

/// <summary>
/// The results of the local storage demo; the last line of <c>spm demo --json</c> with <c>--kind btrfs</c> or <c>thin</c>.
/// </summary>
/// <param name="FetchSeconds">The time to fetch the template to this host.</param>
/// <param name="CreateSeconds">The time to create all machines after the fetch.</param>
/// <param name="OwnBytes">The space that the machines used exclusively before their first write.</param>
/// <param name="Shared">The load on the shared storage for each placement of the template and the disks.</param>
sealed record MachinesSummary(
    string Kind, int Machines, double FetchSeconds, double CreateSeconds, long OwnBytes, IReadOnlyList<Load> Shared, IReadOnlyList<VerifiedFact> Verified)
{
    [JsonIgnore]
    public bool Passed => Verified.Count > 0 && Verified.All(fact => fact.Ok);

    public void Print()
    {
        Output.WriteTable(["", "what", "checked by"], Verified.Select(fact => new[] { fact.Ok ? "ok" : "FAILED", fact.What, fact.Tool }));
        Console.Out.WriteLine();
        Output.WriteTable(["on the shared storage", "requests", "", "bytes", ""], Shared.Select(load => new[]
        {
            load.What, $"{load.Requests}", Less(load.Requests, Shared[0].Requests), SizeText.Format(load.Bytes), Less(load.Bytes, Shared[0].Bytes),
        }));
        Console.Out.WriteLine();
        Console.Out.WriteLine($"{Machines} machines created in {CreateSeconds:0.00} s, after {FetchSeconds:0.0} s to fetch the template. "
            + $"They use {SizeText.Format(OwnBytes)} of their own.");
        Console.Out.WriteLine(Passed ? "All checks passed." : "Some checks FAILED.");
    }

    static string Less(long now, long first) => now == first ? "" : $"{100.0 * (first - now) / first:0} % less";
}
