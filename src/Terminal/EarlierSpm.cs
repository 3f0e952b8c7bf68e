using OvirtSpm.Api.Client;

namespace OvirtSpm.Terminal;

/// <summary>Names an SPM that is too old for a request.</summary>
static class EarlierSpm
{
    /// <param name="lacks">What its release lacks, such as "has no quick takeover".</param>
    public static async Task<Refusal> RefusalAsync(IStoragePool pool, string lacks)
    {
        var name = pool is NodeClient node && (await node.HostsAsync()).FirstOrDefault(host => host.Role == "spm") is { } spm
            ? $" '{spm.Name}'" : "";
        return Refusal.Unsupported($"the SPM{name} runs an earlier release, which {lacks}. Upgrade all hosts first.");
    }
}
