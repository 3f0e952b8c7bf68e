namespace OvirtSpm.Storage.Local.Sources;

/// <summary>Passes on only increasing progress values, because concurrent parts of a job finish in any order.</summary>
sealed class RisingProgress(IProgress<double> inner) : IProgress<double>
{
    readonly Lock gate = new();
    double last = -1;

    public void Report(double value)
    {
        lock (gate)
        {
            if (value > last)
            {
                inner.Report(last = value);
            }
        }
    }
}
