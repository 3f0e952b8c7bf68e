namespace OvirtSpm.Contracts;

/// <summary>The requests about registered guests. Each method sends the <see cref="DefinitionAction"/> of its name.</summary>
/// <param name="send">Delivers a step to a node, which may be this one.</param>
public sealed class DefinitionSteps(Func<DefinitionStep, Task<DefinitionStepReply>> send)
{
    /// <summary>The same requests, which the node must not pass to another domain.</summary>
    public DefinitionSteps Direct => new(step => send(step with { Direct = true }));

    /// <param name="guest">A name or a UUID.</param>
    /// <returns>Null if the guest is not registered.</returns>
    public async Task<DefinitionReply?> FindAsync(string guest) => (await send(new(DefinitionAction.Find, guest))).Guest;

    public Task<DefinitionReply> RegisterAsync(string guest, string? xml, bool? restart) =>
        GuestAsync(new(DefinitionAction.Register, guest, xml) { Restart = restart });

    public Task<DefinitionReply> UnregisterAsync(string guest, bool force) =>
        GuestAsync(new(DefinitionAction.Unregister, guest) { Force = force });

    public Task<DefinitionReply> DefineAsync(string guest) => GuestAsync(new(DefinitionAction.Define, guest));

    public Task SetDiskAsync(Guid guest, string target) => send(new(DefinitionAction.SetDisk, $"{guest}", Names: [target]));

    public Task ReleaseDiskAsync(Guid guest, Guid disk) => send(new(DefinitionAction.ReleaseDisk, $"{guest}", Names: [$"{disk}"]));

    public Task ProbeDiskAsync(Guid guest, string disk) => send(new(DefinitionAction.ProbeDisk, $"{guest}", Names: [disk]));

    public Task CheckStartAsync(Guid guest) => send(new(DefinitionAction.CheckStart, $"{guest}"));

    /// <returns>Null if the guest is not registered.</returns>
    public async Task<DefinitionReply?> BeginAsync(Guid guest, string xml) =>
        (await send(new(DefinitionAction.Begin, $"{guest}", xml))).Guest;

    /// <returns>Null if the guest is not registered.</returns>
    public async Task<DefinitionReply?> ArriveAsync(Guid guest, string xml) =>
        (await send(new(DefinitionAction.Arrive, $"{guest}", xml))).Guest;

    public Task EndAsync(Guid guest) => send(new(DefinitionAction.End, $"{guest}"));

    /// <returns>The archive, or null if the host does not have the guest, and what the archive lacks.</returns>
    public async Task<(byte[]? Archive, IReadOnlyList<string> Warnings)> ExportAsync(Guid guest)
    {
        var reply = await send(new(DefinitionAction.Export, $"{guest}"));
        return (reply.Data, reply.Warnings ?? []);
    }

    public Task CheckVacancyAsync(string name, string xml) => send(new(DefinitionAction.CheckVacancy, name, xml));

    public Task<DefinitionReply> RestoreAsync(string name, byte[] archive) =>
        GuestAsync(new(DefinitionAction.Restore, name, Data: archive));

    /// <returns>The guest's record, and the files in which the node has kept its present definition and firmware state.</returns>
    public async Task<(byte[]? Record, IReadOnlyList<string> Kept)> BeginRollbackAsync(string guest, byte[] archive)
    {
        var reply = await send(new(DefinitionAction.BeginRollback, guest, Data: archive));
        return (reply.Data, reply.Guest?.Kept ?? []);
    }

    public Task<DefinitionReply> EndRollbackAsync(string guest, byte[] archive) =>
        GuestAsync(new(DefinitionAction.EndRollback, guest, Data: archive));

    /// <param name="writersFor">The guest's name, if each disk should also name another host that writes to it.</param>
    public async Task<IReadOnlyList<DiskSourceReply>> SourcesAsync(string xml, string writersFor = "") =>
        (await send(new(DefinitionAction.Sources, writersFor, xml))).Disks ?? [];

    public async Task<IReadOnlyList<GuestSourcesReply>> SourcesOfEachAsync(IReadOnlyList<string> definitions) =>
        (await send(new(DefinitionAction.Sources, "") { Definitions = definitions })).Sources ?? [];

    /// <returns>Null if the guest has no writable disk of that domain attached on the host.</returns>
    public async Task<DiskUseReply?> UseAsync(Guid guest) => (await send(new(DefinitionAction.Use, $"{guest}"))).Use;

    public async Task<IReadOnlyList<GuestUserReply>> UsersAsync() => (await send(new(DefinitionAction.Users, ""))).Users ?? [];

    public async Task<IReadOnlyList<StoredGuestReply>> RecordsAsync() => (await send(new(DefinitionAction.Records, ""))).Records ?? [];

    /// <returns>The guest's record.</returns>
    public async Task<byte[]> LeaveAsync(Guid guest) => (await send(new(DefinitionAction.Leave, $"{guest}"))).Data!;

    public Task StayAsync(Guid guest) => send(new(DefinitionAction.Stay, $"{guest}"));

    public Task<DefinitionReply> ReceiveAsync(Guid guest, byte[] record) =>
        GuestAsync(new(DefinitionAction.Receive, $"{guest}", Data: record));

    public Task DropAsync(Guid guest) => send(new(DefinitionAction.Drop, $"{guest}"));

    /// <returns>The host's name, and whether its last run has left the tops as they are. Null if it has never run the guest.</returns>
    public async Task<(string Host, bool IsUnchanged)?> RanLastAsync(Guid guest, IReadOnlyList<string> tops)
    {
        var reply = await send(new(DefinitionAction.RanLast, $"{guest}", Names: tops));
        return reply.Names is [var host] ? (host, reply.RanLast == true) : null;
    }

    public async Task<IReadOnlyList<DiskHolder>> HoldersAsync(string xml, FenceOrder? fence) =>
        (await send(new(DefinitionAction.Holders, "", xml) { Fence = fence })).Holders ?? [];

    /// <returns>The names of the hosts that renew, and of those that are fenced or confirmed dead.</returns>
    public async Task<(IReadOnlyList<string> Renewing, IReadOnlyList<string> Gone)> RenewingAsync()
    {
        var reply = await send(new(DefinitionAction.Renewing, ""));
        return (reply.Names ?? [], reply.Gone ?? []);
    }

    async Task<DefinitionReply> GuestAsync(DefinitionStep step) => (await send(step)).Guest!;
}
