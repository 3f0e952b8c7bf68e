namespace OvirtSpm.Walk;

/// <summary>What a walk has covered.</summary>
sealed class Summary
{
    readonly List<Operation[]> steps = [];

    public void Add(Operation[] step) => steps.Add(step);

    public void Print()
    {
        var all = steps.SelectMany(step => step).ToList();
        var pairs = 0;
        Console.WriteLine($"\n{"OPERATION",-18} RUNS  CONCURRENT WITH");
        foreach (var (operation, runs) in all.CountBy(one => one).OrderBy(one => (one.Key.IsFailure, one.Key.Name)))
        {
            var met = steps.Where(step => step.Contains(operation)).SelectMany(step => step).Except([operation]).ToList();
            pairs += met.Count;
            Console.WriteLine($"{operation.Name,-18} {runs,4}  {string.Join(' ', met.Select(other => other.Name).Order())}");
        }
        Console.WriteLine($"{Transcript.Elapsed.TotalMinutes:0.0} minutes, {steps.Count} steps, {all.Count(one => !one.IsFailure)} "
            + $"operations, {all.Count(one => one.IsFailure)} failures, {pairs / 2} pairs, {Guest.Requests} guest requests");
    }
}
