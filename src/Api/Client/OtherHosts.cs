using OvirtSpm.Health;

namespace OvirtSpm.Api.Client;

/// <summary>Queries the other hosts for this node's health checks and web UI, authenticated with this host's key.</summary>
/// <param name="isOpen">This node accepts plain HTTP from any address, and uses it with hosts behind a proxy.</param>
sealed class OtherHosts(IMembers members, bool isOpen) : IOtherHosts, IAsyncDisposable
{
    readonly MemberClients clients = new(HostAnswer.Timeout, members, isOpen);

    public async Task<HostReport> AskAsync(string url)
    {
        var client = clients.At(url);
        var (status, guests) = (client.StatusAsync(), client.GuestsAsync());
        var (guestTasks, diskTasks) = (client.GuestTasksAsync(), client.DiskTasksAsync());
        var (backups, runs) = (client.BackupAgesAsync(), client.BackupRunsAsync());
        await Task.WhenAll(status, guests, guestTasks, diskTasks, backups, runs);
        var spmTasks = (await status).Role == HostReport.Leading ? await client.TasksAsync() : [];
        return new HostReport(await status, await guests, [.. spmTasks, .. await guestTasks, .. await diskTasks], await backups)
        {
            BackupRuns = await runs,
        };
    }

    public Task<StatusReply> StatusAsync(string url) => clients.At(url).StatusAsync();

    public Task<HostLoadReply> LoadAsync(string url) => clients.At(url).LoadAsync();

    public ValueTask DisposeAsync() => clients.DisposeAsync();
}
