using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.Guests.Attachments;

/// <summary>Queries which other hosts use a disk, and sends requests to them.</summary>
sealed class Peers(LiveHost host)
{
    /// <returns>Null when no other host has the volume active for writing.</returns>
    public async Task<int?> WriterAsync(Guid volume) =>
        (await host.Volumes.OtherUsersAsync(volume)).Where(user => user.Writes).Select(user => (int?)user.Host).FirstOrDefault();

    /// <summary>Whether the volume is active on the given host, even if only for reading.</summary>
    public async Task<bool> HasAsync(int id, Guid volume) => (await host.Volumes.OtherUsersAsync(volume)).Any(user => user.Host == id);

    public async Task<bool> IsDownAsync(int id) =>
        (await host.Node().HostsAsync()).FirstOrDefault(one => one.HostId == id)?.State is null or "dead" or "free";

    /// <summary>Whether a host that stays silent will be fenced. One that has released its host id never is (R38).</summary>
    public async Task<bool> IsFenceableAsync(int id) => await host.Membership.ReadRecordAsync(id) is { } record
        && host.Volumes.Claims.CanFence(record) && (await host.Node().HostsAsync()).Any(one => one.HostId == id && one.State != "free");

    public async Task<bool> IsSilentAsync(int id)
    {
        try
        {
            await host.PeerAt((await host.Membership.ReadRecordAsync(id))?.Url ?? "").StatusAsync();
            return false;
        }
        catch (Refusal failed)
        {
            return failed.TransportError is not null;
        }
    }

    public async Task<(string? Name, string Called)> NameAsync(int id)
    {
        var name = (await host.Membership.ReadRecordAsync(id))?.Name;
        return (name, KnownHost.Label(id, name));
    }

    public async Task AskAsync(int id, PeerStep step)
    {
        DiagnosticLog.Migration.Debug($"sending step {step.GetType().Name} to host id {id}");
        await host.PeerAt((await host.Membership.ReadRecordAsync(id))?.Url ?? "").AskPeerAsync(step);
    }
}
