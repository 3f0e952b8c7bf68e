using static OvirtSpm.Contracts.DefinitionStep;

namespace OvirtSpm.Contracts;

/// <summary>The requests about registered guests. Each method sends the <see cref="DefinitionStep"/> of its name.</summary>
/// <param name="send">Delivers a step to a node, which may be this one.</param>
public sealed class DefinitionSteps(Func<DefinitionStep, Task<DefinitionStepReply>> send)
{
    /// <summary>The same requests, which the node must not pass to another domain.</summary>
    public DefinitionSteps Direct => new(step => send(step with { Direct = true }));

    /// <inheritdoc cref="RecordStep.Attempt"/>
    public DefinitionSteps For(Guid? attempt) => new(step => send(step with { Attempt = attempt }));

    /// <param name="guest">A name or a UUID.</param>
    /// <returns>Null if the guest is not registered.</returns>
    public async Task<DefinitionReply?> FindAsync(string guest) => (await send(new Find(guest))).Guest;

    public Task<DefinitionReply> RegisterAsync(string guest, string? xml, bool? restart) =>
        GuestAsync(new Register(guest, xml, restart));

    public Task<DefinitionReply> UnregisterAsync(string guest, bool force) =>
        GuestAsync(new Unregister(guest) { Force = force });

    public Task<DefinitionReply> DefineAsync(string guest) => GuestAsync(new Define(guest));

    public Task SetDiskAsync(Guid guest, string target) => send(new SetDisk($"{guest}", [target]));

    public Task ReleaseDiskAsync(Guid guest, Guid disk) => send(new ReleaseDisk($"{guest}", [disk]));

    public Task ProbeDiskAsync(Guid guest, string disk) => send(new ProbeDisk($"{guest}", [disk]));

    public Task CheckStartAsync(Guid guest) => send(new CheckStart($"{guest}"));

    /// <returns>Null if the guest is not registered.</returns>
    public async Task<DefinitionReply?> BeginAsync(Guid guest, string xml) =>
        (await send(new Begin($"{guest}", xml))).Guest;

    /// <returns>Null if the guest is not registered.</returns>
    public async Task<DefinitionReply?> ArriveAsync(Guid guest, string xml) =>
        (await send(new Arrive($"{guest}", xml))).Guest;

    public Task EndAsync(Guid guest) => send(new End($"{guest}"));

    /// <returns>The archive, or null if the host does not have the guest, and what the archive lacks.</returns>
    public async Task<(byte[]? Archive, IReadOnlyList<string> Warnings)> ExportAsync(Guid guest)
    {
        var reply = await send(new Export($"{guest}"));
        return (reply.Data, reply.Warnings ?? []);
    }

    public Task CheckVacancyAsync(string name, string xml) => send(new CheckVacancy(name, xml));

    public Task<DefinitionReply> RestoreAsync(string name, byte[] archive) =>
        GuestAsync(new Restore(name, archive));

    /// <returns>The guest's record, and the files in which the node has kept its present definition and firmware state.</returns>
    public async Task<(byte[]? Record, IReadOnlyList<string> Kept)> BeginRollbackAsync(string guest, byte[] archive)
    {
        var reply = await send(new BeginRollback(guest, archive));
        return (reply.Data, reply.Guest?.Kept ?? []);
    }

    public Task<DefinitionReply> EndRollbackAsync(string guest, byte[] archive) =>
        GuestAsync(new EndRollback(guest, archive));

    /// <param name="writersFor">The guest's name, if each disk should also name another host that writes to it.</param>
    public async Task<IReadOnlyList<DiskSourceReply>> SourcesAsync(string xml, string writersFor = "") =>
        (await send(new Sources(writersFor, xml))).Disks ?? [];

    public async Task<IReadOnlyList<GuestSourcesReply>> SourcesOfEachAsync(IReadOnlyList<string> definitions) =>
        (await send(new Sources("", Definitions: definitions))).Sources ?? [];

    /// <returns>Null if the guest has no writable disk of that domain attached on the host.</returns>
    public async Task<DiskUseReply?> UseAsync(Guid guest) => (await send(new Use($"{guest}"))).Use;

    public async Task<IReadOnlyList<GuestUserReply>> UsersAsync(IReadOnlyList<string>? volumes = null) =>
        (await send(new Users("", volumes))).Users ?? [];

    public async Task<IReadOnlyList<StoredGuestReply>> RecordsAsync() => (await send(new Records(""))).Records ?? [];

    /// <returns>The guest's record.</returns>
    public async Task<byte[]> LeaveAsync(Guid guest) => (await send(new Leave($"{guest}"))).Data!;

    public Task StayAsync(Guid guest) => send(new Stay($"{guest}"));

    public Task<DefinitionReply> ReceiveAsync(Guid guest, byte[] record) =>
        GuestAsync(new Receive($"{guest}", record));

    public Task DropAsync(Guid guest) => send(new Drop($"{guest}"));

    /// <returns>The host's name, and whether its last run has left the tops as they are. Null if it has never run the guest.</returns>
    public async Task<(string Host, bool IsUnchanged)?> RanLastAsync(Guid guest, IReadOnlyList<string> tops)
    {
        var reply = await send(new RanLast($"{guest}", tops));
        return reply.Names is [var host] ? (host, reply.RanLast == true) : null;
    }

    public async Task<IReadOnlyList<DiskHolder>> HoldersAsync(string xml, FenceOrder? fence) =>
        (await send(new Holders("", xml, fence))).Holders ?? [];

    /// <returns>The names of the hosts that renew, and of those that are fenced or confirmed dead.</returns>
    public async Task<(IReadOnlyList<string> Renewing, IReadOnlyList<string> Gone)> RenewingAsync()
    {
        var reply = await send(new Renewing(""));
        return (reply.Names ?? [], reply.Gone ?? []);
    }

    async Task<DefinitionReply> GuestAsync(DefinitionStep step) => (await send(step)).Guest!;
}
