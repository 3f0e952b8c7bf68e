namespace OvirtSpm.Tools.Bench;

/// <param name="Renewals">The number of our renewals in the averages.</param>
/// <param name="RenewalMilliseconds">Our mean renewal time, from the start of the read to the end of the write.</param>
/// <param name="Sanlock">Null if sanlock was not measured; <paramref name="SanlockCounted"/> then has the reason.</param>
/// <param name="SanlockCounted">How sanlock's requests were counted.</param>
/// <param name="NotMoreIosThanSanlock">
/// Whether a renewal, an acquire and a release each need no more requests than sanlock's; null without sanlock.
/// </param>
public sealed record LeaseBenchResult(
    int Renewals,
    LeaseCost Ours,
    double RenewalMilliseconds,
    double AcquireMilliseconds,
    double ReleaseMilliseconds,
    LeaseCost? Sanlock,
    string SanlockCounted,
    bool? NotMoreIosThanSanlock);
