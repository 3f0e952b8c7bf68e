namespace OvirtSpm.Workflows.Disks;

/// <summary>Removes a guest's disk that is named by its target, such as <c>vdb</c>, which does not tell its domain.</summary>
static class TargetRemoval
{
    /// <param name="on">The guest's host; null for this one.</param>
    public static async Task<PlugDiskReply> RunAsync(WorkflowContext context, UnplugDiskRequest request, string? on)
    {
        Refusal? first = null;
        foreach (var domain in context.Domains.All)
        {
            try
            {
                await using var node = context.Connect(domain.Url);
                await node.OnAsync(on);
                return await node.UnplugAsync(request);
            }
            catch (Refusal absent) when (absent.Code is RefusalCode.NotFound or RefusalCode.Unsupported)
            {
                first ??= absent;
            }
        }
        throw first!;
    }
}
