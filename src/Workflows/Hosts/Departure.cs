using OvirtSpm.DataPath.Disks;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Hosts;

/// <summary>Migrates guests away from one host, through its libvirt.</summary>
sealed class Departure(
    WorkflowContext context, PoolLibvirt hosts, string source, List<ListedDomain> persistent, List<ListedDomain> autostart)
{
    /// <summary>A cause that three hosts share is rather the guest's.</summary>
    const int MostAttempts = 3;

    HostLibvirt From => hosts.LibvirtOf(source);

    /// <exception cref="Refusal">The host's libvirt does not respond.</exception>
    public static async Task<Departure> OpenAsync(WorkflowContext context, PoolLibvirt hosts, string source)
    {
        var from = hosts.LibvirtOf(source);
        return new(context, hosts, source, await from.ListAsync("--persistent"), await from.ListAsync("--autostart"));
    }

    /// <param name="registered">Null for a guest that is not registered.</param>
    public async Task<GuestMemory> MemoryOfAsync(ListedDomain guest, DefinitionReply? registered) => registered?.MemoryBytes is null
        ? GuestMemory.Of(DomainXml.Parse(await From.DumpAsync(guest.Uuid))) : HostLoads.MemoryOf(registered);

    /// <param name="target">Null for the host with the most free memory.</param>
    /// <returns>The guest's new host.</returns>
    public async Task<string> MigrateAsync(ListedDomain guest, DefinitionReply? registered, string? target)
    {
        if (target is not null && registered?.Hosts is { } allowed && !allowed.Contains(target))
        {
            throw Refusal.Conflict($"{Advice.AllowHost(guest.Name, allowed, target)}.");
        }
        var targets = target is not null ? [target]
            : await new HostLoads(context, hosts.Url).ChooseAsync(guest.Name, await MemoryOfAsync(guest, registered), registered, source);
        for (var attempt = 0; ; attempt++)
        {
            try
            {
                await From.MigrateAsync(guest.Uuid, hosts.LibvirtOf(targets[attempt]), movesDefinition: persistent.Contains(guest));
            }
            catch (Refusal failed) when (attempt + 1 < Math.Min(targets.Count, MostAttempts) && !context.Stop.IsCancellationRequested)
            {
                context.Warn($"guest '{guest.Name}' could not migrate to '{targets[attempt]}': {failed.Message}");
                continue;
            }
            await CarryAutostartAsync(guest, targets[attempt]);
            return targets[attempt];
        }
    }

    async Task CarryAutostartAsync(ListedDomain guest, string target)
    {
        try
        {
            await (autostart.Contains(guest) ? hosts.LibvirtOf(target).EnableAutostartAsync(guest.Uuid) : Task.CompletedTask);
        }
        catch (Refusal failed)
        {
            context.Warn($"guest '{guest.Name}' has lost its autostart flag. Run {Advice.EnableAutostart(guest.Name)} on "
                + $"'{target}': {failed.Message}");
        }
    }
}
