using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Hosts;

/// <summary>Asks the other hosts about their definitions of a guest, so that a leftover is found before a failover meets it.</summary>
/// <param name="url">A node of any shared domain.</param>
/// <param name="here">The host on which the guest was just registered or unregistered.</param>
sealed class OtherDefinitions(WorkflowContext context, string url, string here)
{
    /// <summary>Warns of each host whose libvirt has something else with the name or the UUID of a registered guest.</summary>
    public Task WarnOfClashesAsync(DefinitionReply guest) => WarnAsync(guest, async node =>
    {
        var found = await node.FindGuestAsync($"{guest.Uuid}");
        return [.. (found?.Warnings ?? []).Select(clash => $"the guest cannot be started: {clash}")];
    });

    /// <summary>Warns of each host that still has the definition of a guest that is not registered any more.</summary>
    public Task WarnOfLeftoversAsync(DefinitionReply guest) => WarnAsync(guest, async node =>
    {
        var users = await node.UsersAsync();
        if (!users.Any(user => user.Uuid == guest.Uuid && user is { Libvirt: not null, IsRegistered: false }))
        {
            return [];
        }
        return [$"libvirt still has a definition of the guest, which would block another guest of that name. Remove it there with "
            + Advice.Undefine($"{guest.Uuid}")];
    });

    async Task WarnAsync(DefinitionReply guest, Func<NodeClient, Task<IReadOnlyList<string>>> ask)
    {
        void WarnOfSilence(string host, Refusal failed) =>
            context.Warn($"it is unknown whether {host} has a leftover definition of guest '{guest.Name}': {failed.Message}");

        try
        {
            await using var node = context.Connect(url);
            var others = (await node.HostsAsync()).Where(host => host.MayAnswer() && host.Name != here).Select(host => host.Name);
            foreach (var (host, warnings, failure) in await PoolHosts.AskAsync(context.Connect, url, others, ask))
            {
                if (failure is not null)
                {
                    WarnOfSilence($"'{host}'", failure);
                }
                warnings?.ToList().ForEach(warning => context.Warn($"on '{host}', {warning}"));
            }
        }
        catch (Refusal failed)
        {
            WarnOfSilence("another host", failed);
        }
    }
}
