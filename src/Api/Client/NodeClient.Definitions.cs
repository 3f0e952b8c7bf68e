namespace OvirtSpm.Api.Client;

// The registered guests. Except for the list, any shared domain's node on the guest's host serves these requests.
sealed partial class NodeClient
{
    /// <param name="all">Asks all hosts, for the verdicts and the guests that are not registered.</param>
    public Task<IReadOnlyList<DefinitionReply>> DefinitionsAsync(bool all = false) =>
        SendAsync<IReadOnlyList<DefinitionReply>>(HttpMethod.Get, all ? "v1/definitions?all=true" : "v1/definitions");

    /// <summary>The rows of <c>DefinitionsAsync(all: true)</c> that have this name. An older node returns all.</summary>
    public Task<IReadOnlyList<DefinitionReply>> VerdictsAsync(string name) =>
        SendAsync<IReadOnlyList<DefinitionReply>>(HttpMethod.Get, $"v1/definitions?all=true&name={Uri.EscapeDataString(name)}");

    /// <summary>Stores a guest's definition, NVRAM and TPM state in the pool. The call is idempotent.</summary>
    /// <param name="guest">The name or UUID of a domain that libvirt knows on the node's host, or the name in the XML.</param>
    /// <param name="restart">Sets or removes the mark for restarts; null keeps it.</param>
    public Task<DefinitionReply> RegisterGuestAsync(string guest, string? xml = null, bool? restart = null) =>
        new FailoverWait(WaitsForFailover ? [this] : [], null, CancellationToken.None).RunAsync(() =>
            SendAsync<DefinitionReply>(HttpMethod.Put, Definition(guest), new RegisterGuestRequest(xml, restart)));

    public Task<DefinitionReply> UnregisterGuestAsync(string guest, bool force) =>
        SendAsync<DefinitionReply>(HttpMethod.Delete, Definition(guest) + (force ? "?force=true" : ""));

    public Task<DefinitionReply> StartGuestAsync(string guest, StartGuestRequest? request = null) =>
        SendAsync<DefinitionReply>(HttpMethod.Post, $"{Definition(guest)}/start", request);

    /// <summary>Returns when the guest is off, which may take two minutes.</summary>
    public Task<DefinitionReply> StopGuestAsync(string guest, StopGuestRequest request) =>
        SendAsync<DefinitionReply>(HttpMethod.Post, $"{Definition(guest)}/stop", request, once: true);

    public Task<DiscardMemoryReply> DiscardMemoryAsync(string guest) =>
        SendAsync<DiscardMemoryReply>(HttpMethod.Delete, $"{Definition(guest)}/memory", once: true);

    public Task<DefinitionReply> SetGuestAsync(string guest, GuestSettingsRequest request) =>
        SendAsync<DefinitionReply>(HttpMethod.Post, $"{Definition(guest)}/settings", request);

    public Task<GuestInfoReply> GuestInfoAsync(string guest) => SendAsync<GuestInfoReply>(HttpMethod.Get, Definition(guest));

    public Task<IReadOnlyList<GuestSnapshotReply>> GuestSnapshotsAsync(string guest) =>
        SendAsync<IReadOnlyList<GuestSnapshotReply>>(HttpMethod.Get, $"{Definition(guest)}/snapshots");

    /// <inheritdoc cref="Http.IGuestCommands.RunsAsync"/>
    public Task<IReadOnlyList<GuestRunReply>> GuestRunsAsync(string? guest) => SendAsync<IReadOnlyList<GuestRunReply>>(
        HttpMethod.Get, guest is null ? "v1/guest-runs" : $"v1/guest-runs?guest={Uri.EscapeDataString(guest)}");

    /// <inheritdoc cref="Http.IWholeGuests.RunsAsync"/>
    public Task<IReadOnlyList<GuestRunReply>> AllGuestRunsAsync() =>
        SendAsync<IReadOnlyList<GuestRunReply>>(HttpMethod.Get, "v1/guest-runs?all=true");

    public Task<RecordStepReply> RecordStepAsync(string guest, RecordStep step) =>
        SendAsync<RecordStepReply>(HttpMethod.Post, $"{Definition(guest)}/steps", step, once: true);

    /// <inheritdoc cref="HoldGuestRequest"/>
    public Task HoldAsync(HoldGuestRequest request)
    {
        var (method, path, body) = Http.DiskChangeRoutes.CallOf(request);
        return SendAsync<TaskReply>(method, path, body, once: true);
    }

    /// <inheritdoc cref="Http.AttemptGate.EndAsync" path="/summary"/>
    public Task<IReadOnlyList<TaskReply>> EndAttemptAsync(Guid attempt) =>
        SendAsync<IReadOnlyList<TaskReply>>(HttpMethod.Delete, $"v1/attempts/{attempt}");

    /// <param name="guest">A guest whose needs are compared with the host.</param>
    public Task<HostLoadReply> LoadAsync(string? guest = null) =>
        SendAsync<HostLoadReply>(HttpMethod.Get, guest is null ? "v1/load" : $"v1/load?guest={Uri.EscapeDataString(guest)}");

    /// <inheritdoc cref="AdvanceRequest"/>
    public Task<TaskReply> AdvanceAsync(string task, int stage) =>
        SendAsync<TaskReply>(HttpMethod.Post, $"v1/guest-tasks/{Uri.EscapeDataString(task)}/advance", new AdvanceRequest(stage));

    public Task<PowerOffReply> PowerOffAsync(string guest, PowerOffRequest request) =>
        SendAsync<PowerOffReply>(HttpMethod.Post, $"{Definition(guest)}/power-off", request, once: true);

    public Task<DefinitionReply> RereadAsync(string guest) => SendAsync<DefinitionReply>(HttpMethod.Get, $"{Definition(guest)}/record");

    public Task<WithdrawReply> WithdrawAsync(WithdrawRequest request) =>
        SendAsync<WithdrawReply>(HttpMethod.Post, "v1/withdrawal", request, once: true);

    public Task<RestartRoomReply> RestartRoomAsync() => SendAsync<RestartRoomReply>(HttpMethod.Get, "v1/restart-room");

    public Task<FitReply> FitAsync(FitRequest request) => SendAsync<FitReply>(HttpMethod.Post, "v1/fit", request, once: true);

    public Task<RunningGuestsReply> RunningGuestsAsync() => SendAsync<RunningGuestsReply>(HttpMethod.Get, "v1/running-guests");

    public Task<RestartReply> RestartAsync(string guest, RestartRequest request) =>
        SendAsync<RestartReply>(HttpMethod.Post, $"{Definition(guest)}/restart", request, once: true);

    /// <returns>Null if the guest is not registered.</returns>
    public async Task<DefinitionReply?> FindGuestAsync(string guest, bool isDirect = false) =>
        (await StepAsync(new DefinitionStep.Find(guest) { Direct = isDirect })).Guest;

    public async Task<IReadOnlyList<GuestUserReply>> UsersAsync(IReadOnlyList<string>? volumes = null) =>
        (await StepAsync(new DefinitionStep.Users("", volumes))).Users ?? [];

    public async Task<IReadOnlyList<DiskSourceReply>> OwnSourcesAsync(string xml) =>
        (await StepAsync(new DefinitionStep.Sources("", xml) { Direct = true })).Disks ?? [];

    public Task<DefinitionStepReply> StepAsync(DefinitionStep step) =>
        SendAsync<DefinitionStepReply>(HttpMethod.Put, "v1/definition-steps", step, once: true);

    public static string Definition(string guest) => guest.Trim() is { Length: > 0 } name and not ("." or "..")
        ? "v1/definitions/" + Uri.EscapeDataString(name) : throw Refusal.Invalid($"'{guest}' is not the name of a guest.");
}
