using OvirtSpm.Health;

namespace OvirtSpm.Api.Client;

/// <summary>Queries the other hosts for this node's health checks and web UI, authenticated with this host's key.</summary>
/// <param name="isOpen">This node accepts plain HTTP from any address, and uses it with hosts behind a proxy.</param>
sealed class OtherHosts(IMembers members, bool isOpen) : IOtherHosts, IAsyncDisposable
{
    readonly MemberClients clients = new(HostAnswer.Timeout, members, isOpen);

    /// <remarks>The requests follow each other, so that each host costs one connection and one handshake.</remarks>
    public async Task<HostReport> AskAsync(string url)
    {
        var client = clients.At(url);
        var status = await client.StatusAsync();
        var guests = await client.GuestsAsync();
        var spmTasks = status.Role == HostReport.Leading ? await client.TasksAsync() : [];
        List<TaskReply> tasks = [.. spmTasks, .. await client.GuestTasksAsync(), .. await client.DiskTasksAsync()];
        return new HostReport(status, guests, tasks, await client.BackupAgesAsync()) { BackupRuns = await client.BackupRunsAsync() };
    }

    public Task<StatusReply> StatusAsync(string url) => clients.At(url).StatusAsync();

    public Task<HostLoadReply> LoadAsync(string url) => clients.At(url).LoadAsync();

    public ValueTask DisposeAsync() => clients.DisposeAsync();
}
