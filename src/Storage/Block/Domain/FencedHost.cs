namespace OvirtSpm.Storage.Block.Domain;

/// <summary>R40: what the operator is told about a boot that runs although it was fenced.</summary>
static class FencedHost
{
    public static string Explain(string host) =>
        $"{host} was fenced although it has kept running, so it cannot use volumes. Destroy its guests, and reboot it. Check the file "
        + "systems of those that were started elsewhere meanwhile, because both copies may have written. Unless the host was suspended, "
        + "a fence agent controls the wrong machine: run 'spm doctor' on the other hosts";

    public static WarningReply Warning(string host) => new(WarningReply.Bad, Explain(host)) { Code = ProblemCode.FencedHostRuns };
}
