namespace OvirtSpm.Contracts;

/// <summary>Also told why nothing moves on.</summary>
interface IWaitProgress : IProgress<double>
{
    void Waits(string why);
}
