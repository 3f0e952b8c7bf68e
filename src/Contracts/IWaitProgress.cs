namespace OvirtSpm.Contracts;

/// <summary>A progress sink that can also show what the operation is waiting for.</summary>
interface IWaitProgress : IProgress<double>
{
    void ReportWait(string why);
}
