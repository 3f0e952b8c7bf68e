using OvirtSpm.DataPath.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>Finds the hosts to which a running guest of this host can migrate.</summary>
sealed class MigrationTargets(WorkflowContext context)
{
    /// <param name="registered">Null for a guest that is not registered.</param>
    /// <returns>The hosts, best first.</returns>
    /// <exception cref="Refusal">There is none.</exception>
    public async Task<List<HostReply>> ChooseAsync(DomainXml running, DefinitionReply? registered, MigrateGuestRequest request)
    {
        var own = context.Own!;
        var hosts = await own.Service.HostsAsync();
        HostReply Find(string host) => hosts.Where(one => one.Name == host || $"{one.HostId}" == host).MaxBy(one => one.State == "live")
            ?? throw Refusal.NotFound($"the pool has no host '{host}'. 'spm host list' shows its hosts.");
        if (request.To?.Trim() is not { } to)
        {
            var names = await new HostLoads(context, own.Url).ChooseAsync(running.Name, GuestMemory.Of(running), registered, own.Host);
            return names.ConvertAll(Find);
        }
        var target = Find(to);
        if (target.Maintenance)
        {
            throw Refusal.Invalid($"'{target.Name}' is in maintenance, so it receives no guests. To return it to service, run: "
                + $"spm host maintenance {Shell.Word(target.Name)} off");
        }
        if (registered?.Hosts is { } allowed && !allowed.Contains(target.Name))
        {
            throw Refusal.Conflict($"{Advice.AllowHost(running.Name, allowed, target.Name)}.");
        }
        return [target];
    }
}
