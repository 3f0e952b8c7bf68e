using System.Text.Json.Nodes;
using OvirtSpm.Api.Http;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests;

/// <summary>Every disk is attached, and every libvirt request succeeds.</summary>
sealed class ScriptedAttachments : IAttachments, ILibvirtGuests, IGuestDefinitions, IGuestCommands, IRestartTarget, IRunningGuests
{
    static readonly DefinitionReply registered = new("legacy", Guid.AllBitsSet, "v", DefinitionReply.Stopped, "a", "1-0", ["i"]);

    public IReadOnlyList<DefinitionReply> Records { get; init; } = [registered];

    public Task<IReadOnlyList<DefinitionReply>> ListAsync() => Task.FromResult(Records);

    public Task<DefinitionReply> StartAsync(string guest, StartGuestRequest request) => Task.FromResult(registered);

    public Task<DefinitionReply> StopAsync(string guest, StopGuestRequest request) => Task.FromResult(registered);

    public Task<DefinitionReply> SetAsync(string guest, GuestSettingsRequest request) => Task.FromResult(registered);

    public Task<RecordStepReply> StepAsync(string guest, RecordStep step) =>
        Task.FromResult(new RecordStepReply(new(registered, [], [], IsDefinedHere: true)));

    public Task<bool> IsKnownAsync(string guest) => Task.FromResult(false);

    public Task<HostLoadReply> LoadAsync(string? guest) => Task.FromResult(new HostLoadReply(0, 0, 1 << 30, 0, HasLibvirt: true));

    public Task<IReadOnlyList<GuestRunReply>> RunsAsync(string? guest) => Task.FromResult<IReadOnlyList<GuestRunReply>>([]);

    public Task<PowerOffReply> PowerOffAsync(string guest, PowerOffRequest request) => Task.FromResult(new PowerOffReply(Runs: false));

    public Task<DefinitionReply> RereadAsync(string guest) => Task.FromResult(registered);

    public Task<DiscardMemoryReply> DiscardMemoryAsync(string guest) => Task.FromResult(new DiscardMemoryReply(guest));

    public Task<bool> MayHaveSavedGuestsAsync() => Task.FromResult(false);

    public Task<DefinitionStepReply> StepAsync(DefinitionStep step) => Task.FromResult(new DefinitionStepReply(registered));

    public Task<AttachmentReply> AttachAsync(string disk, AttachRequest request) => GetAsync(disk);

    public Task<AttachmentReply> GetAsync(string disk) => Task.FromResult(
        new AttachmentReply(disk, "v", "writer", "qcow2", 1, "/p", "/p", new JsonObject { ["driver"] = "file" }, "file"));

    public Task<AttachmentReply> DetachAsync(string disk) => GetAsync(disk);

    public Task<PeerReply> AnswerAsync(PeerStep step) => Task.FromResult(new PeerReply());

    public Task<LibvirtReply> HookAsync(LibvirtHookRequest request) => PublishAsync();

    public Task<PlugDiskReply> PlugAsync(PlugDiskRequest request) => Task.FromResult(new PlugDiskReply(request.Domain, "vdb", true));

    public Task<PlugDiskReply> UnplugAsync(UnplugDiskRequest request) => Task.FromResult(new PlugDiskReply(request.Domain, "vdb", false));

    public Task<LibvirtReply> ImportAsync(ImportDisksRequest request) => PublishAsync();

    public Task<LibvirtReply> FollowMoveAsync(MovedDiskRequest request) => PublishAsync();

    public Task<LibvirtReply> PublishAsync() => Task.FromResult(new LibvirtReply("/run/spm/disks"));

    public Task<RestartRoomReply> RestartRoomAsync() => Task.FromResult(new RestartRoomReply(1 << 30));

    public async Task<FitReply> FitAsync(FitRequest request) => new(await LoadAsync(null), IsInMaintenance: false, []);

    public RunningGuestsReply List() => new([new(registered.Uuid, registered.Name, 1 << 30)], []);

    public Task<List<HostReply>> ChooseAsync(string guest, IReadOnlyList<string>? allowed, string? to, bool force, Action<string> note) =>
        throw Refusal.Conflict("no other host is running.");

    public Task<RestartReply> RestartAsync(string guest, RestartRequest request) =>
        Task.FromResult(new RestartReply(RestartOutcome.Started));
}
