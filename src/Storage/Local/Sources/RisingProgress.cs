namespace OvirtSpm.Storage.Local.Sources;

/// <summary>Parts of one piece of work end in any order; whoever watches sees it go forward only.</summary>
sealed class RisingProgress(IProgress<double> told) : IProgress<double>
{
    readonly Lock gate = new();
    double last = -1;

    public void Report(double value)
    {
        lock (gate)
        {
            if (value > last)
            {
                told.Report(last = value);
            }
        }
    }
}
