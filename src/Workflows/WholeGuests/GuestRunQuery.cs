using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>Asks hosts what their running guests have now. Neither a silent host nor a silent agent delays that for long.</summary>
static class GuestRunQuery
{
    static readonly TimeSpan HostLimit = TimeSpan.FromSeconds(1.9);

    /// <param name="guest">The name of a registered guest; null for all.</param>
    public static async Task<List<GuestRunReply>> AskAsync(WorkflowContext context, IEnumerable<HostReply> hosts, string? guest)
    {
        var ids = hosts.Where(host => host.MayAnswer()).Select(host => $"{host.HostId}");
        var answers = await PoolHosts.AskAsync(context.Connect, context.Own!.Url, ids, node => node.GuestRunsAsync(guest), HostLimit);
        return [.. answers.SelectMany(answer => answer.Value ?? [])];
    }

    /// <returns>The command for a user on this node's host; null if the guest has no console.</returns>
    public static string? ConsoleOf(WorkflowContext context, GuestRunReply run, HostReply host)
    {
        var uri = "qemu:///system";
        if (run.Host != context.Own!.Host || context.Caller?.From is not null)
        {
            // A host's name in the pool need not be one that resolves.
            uri = $"qemu+ssh://{(Uri.TryCreate(host.Url, UriKind.Absolute, out var url) ? url.Host : host.Name)}/system";
        }
        return run.ConsoleKind switch
        {
            "serial" => $"virsh -c {Shell.Word(uri)} console {Shell.Domain(run.Name)}",
            "display" => $"virt-viewer -c {Shell.Word(uri)} {run.Uuid}",
            _ => null,
        };
    }
}
