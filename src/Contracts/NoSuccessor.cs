namespace OvirtSpm.Contracts;

/// <summary>The words for a pool in which no host may become the SPM.</summary>
static class NoSuccessor
{
    /// <param name="inMaintenance">The running hosts, which are all in maintenance mode.</param>
    public static string Explain(IReadOnlyList<string> inMaintenance) => inMaintenance switch
    {
        [] => "no other node is running. Start one",
        [var only] => $"'{only}' is in maintenance mode. End that with '{Remedy(only)}'",
        _ => $"the other hosts are in maintenance mode. End that on one of them, as with '{Remedy(inMaintenance[0])}'",
    };

    public static string Remedy(string host) => $"spm host maintenance {Shell.Word(host)} off";
}
