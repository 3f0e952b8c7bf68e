namespace OvirtSpm.Workflows.Context;

/// <summary>Collects the progress and the details of a disk operation, for a node's task or for a terminal.</summary>
/// <param name="onChange">Receives the details before and after each change.</param>
sealed class DiskProgress(IProgress<double>? bar = null, Action<DiskTaskDetails, DiskTaskDetails>? onChange = null) : IWaitProgress
{
    readonly Lock gate = new();
    double last;

    public DiskTaskDetails Details { get; private set; } = new([]);

    /// <summary>The part of the whole operation that the current step's progress stands for.</summary>
    public (double Start, double Share) Step { get; set; } = (0, 1);

    public void Report(double value)
    {
        if (value != last)
        {
            last = value;
            Change(details => details with { Waits = null });
        }
        bar?.Report(Step.Start + value * Step.Share);
    }

    public void ReportWait(string why)
    {
        Change(details => details with { Waits = why });
        (bar as IWaitProgress)?.ReportWait(why);
    }

    public void Note(string text) => Change(details => details with { Notes = [.. details.Notes, text] });

    public void Change(Func<DiskTaskDetails, DiskTaskDetails> change)
    {
        lock (gate)
        {
            var before = Details;
            Details = change(before);
            onChange?.Invoke(before, Details);
        }
    }
}
