namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>Sends a step to every host that may have a definition of the guest.</summary>
/// <remarks>A host that does not answer is no obstacle, because a guest must not wait for a dead one.</remarks>
sealed class GuestHosts(WorkflowContext context, WholeGuest guest)
{
    /// <param name="what">Such as <c>deleted</c>.</param>
    public async Task CheckAsync(RecordStep step, string what)
    {
        if ((await AskAsync(step)).Refusals is [var first, ..])
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not {what}: {first}");
        }
    }

    public async Task UndefineAsync()
    {
        var (silent, refusals) = await AskAsync(new RecordStep.Undefine());
        var undefine = Advice.Undefine($"{guest.Reply.Uuid}");
        if (refusals is [var first, ..])
        {
            throw Refusal.Conflict($"{first.TrimEnd('.')}. If libvirt has refused, run {undefine} there. Then repeat the command.");
        }
        if (silent is not [])
        {
            context.Warn($"no answer came from {string.Join(", ", silent.Select(host => $"'{host}'"))}. If libvirt has the guest there, "
                + $"remove it with {undefine}");
        }
    }

    async Task<(List<string> Silent, List<string> Refusals)> AskAsync(RecordStep step)
    {
        var hosts = (await guest.Own.Service.HostsAsync()).Where(host => host.Url is [_, ..])
            .ToLookup(host => host.MayAnswer(), host => host.Name);
        var (silent, refusals) = (hosts[false].Except(hosts[true]).ToList(), new List<string>());
        foreach (var (host, reply, failed) in await guest.StepOnAsync(hosts[true], step))
        {
            if (reply is not null)
            {
                guest.Report(reply.Record.Guest);
            }
            else if (failed!.Code == RefusalCode.Conflict)
            {
                refusals.Add($"on '{host}', {failed.Message}");
            }
            // A host that lacks the guest's domain has never had the guest.
            else if (failed.Reason != GuestRequest.NotRegistered)
            {
                silent.Add(host);
            }
        }
        return (silent, refusals);
    }
}
