using OvirtSpm.Api.Http;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests;

/// <summary>A node behind the API that does what the test says.</summary>
sealed class ScriptedNode : INodeService
{
    public static readonly VolumeReply Volume = new(
        "11111111-0000-0000-0000-000000000001", "i", null, "leaf", null, "cow", "sparse", 1, 2, 3, 1, "ready", [], []);

    public Func<string?> Leader { get; set; } = () => null;

    public Func<ExtendVolumeRequest, ExtendVolumeReply> Extend { get; set; } = request =>
        new(Volume.Volume, request.SizeBytes, 1L << 40, 5, 17, [new("pv", 4096, request.SizeBytes)]);

    /// <summary>Without the greetings, with which hosts open their connection for messages.</summary>
    public IEnumerable<ExtendVolumeRequest> Extends => Asked.OfType<ExtendVolumeRequest>().Where(one => one.Volume != $"{Guid.Empty}");

    /// <summary>The host that has every disk active.</summary>
    public int? Writer { get; set; } = 1;

    public double Margin { get; set; } = 1;

    public string? LeaderUrl { get; set; }

    public string? LeaderName { get; init; }

    public double? LeaderSilentSeconds { get; init; }

    public bool LeaderMayBeDeposed { get; init; }

    public string Domain { get; init; } = "d";

    public AuthorityReply Trusted { get; set; } = new("-----", "p");

    public IReadOnlyList<HostReply>? Known { get; set; }

    /// <summary>The volume that is looked for; null: there is none.</summary>
    public VolumeReply? Found { get; set; }

    public ScriptedHosts Peers { get; } = new();

    public IHostService Hosts => Peers;

    public ITaskService Tasks { get; init; } = new ScriptedTasks();

    public IDiskTransfers Transfers { get; init; } = new ScriptedDisks();

    public IGuestTasks GuestTasks { get; } = new ScriptedGuestTasks();

    public IAttachments Attachments { get; } = new ScriptedAttachments();

    public ILibvirtGuests Libvirt { get; } = new ScriptedAttachments();

    public IGuestDefinitions Definitions { get; set; } = new ScriptedAttachments();

    public IRunningGuests RunningGuests { get; } = new ScriptedAttachments();

    public IGuestCommands GuestControl { get; } = new ScriptedAttachments();

    public IRestartTarget RestartTarget { get; } = new ScriptedAttachments();

    public NotedEvents Noted { get; } = new();

    IPoolHistory INodeService.History => Noted;

    public EventNoticeReply Take(EventNotice notice)
    {
        foreach (var one in notice.Events)
        {
            Noted.Note(one);
        }
        return new EventNoticeReply(LeaderUrl is null);
    }

    /// <summary>What it says of itself; null for a node of which nothing is known.</summary>
    public Func<StatusReply>? Says { get; set; }

    public Func<IReadOnlyList<VolumeReply>> Volumes { get; set; } = () => [Volume];

    public Func<IReadOnlyList<GuestReply>> Watched { get; set; } = () => [];

    public Func<IReadOnlyList<PoolEvent>> Events { get; set; } = () => [PoolEvent.Of(EventKind.Led, "n") with { Number = 1 }];

    public StatusReply Status() => Says?.Invoke() ?? new(
        Domain, 1, "n", "following", 1, null, Margin, null, LeaderName, LeaderUrl, null, null, 1, 0, "none", 12.5, 0, 0, 0, [], [],
        LeaderSilentSeconds: LeaderSilentSeconds, LeaderMayBeDeposed: LeaderMayBeDeposed);

    public string? ActiveHere { get; set; }

    public Task<string?> RedirectToLeaderAsync(string? volumeActiveHere = null) =>
        Task.FromResult(ActiveHere is not null && volumeActiveHere == ActiveHere ? null : Leader());

    /// <summary>Everything that it was asked, in order.</summary>
    public List<IPoolRequest> Asked { get; } = [];

    public Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default)
    {
        lock (Asked)
        {
            Asked.Add(request);
        }
        return Task.FromResult((TReply)Answer(request));
    }

    object Answer(IPoolRequest request) => request switch
    {
        ListVolumesRequest => Volumes(),
        GetVolumeRequest asked => Found ?? Volumes().FirstOrDefault(one => one.Volume == asked.Volume && one != Volume)
            ?? throw Refusal.NotFound($"no volume '{asked.Volume}'."),
        CreateVolumeRequest asked => Volume with { Volume = asked.Volume },
        RememberRequest => new RememberReply(),
        RefreshVolumeRequest or GuestVolumeRequest => Volume,
        ExtendVolumeRequest asked => Extend(asked),
        VolumeChange asked => Volume with { Volume = asked.Volume, Description = asked.ToString() },
        DeleteVolumeRequest asked => new DeleteVolumeReply(asked.Volume, 1, 2),
        AddTemplateRequest asked => Volume with { Volume = asked.Template, Role = "template", State = "elsewhere", From = new(asked.Uri, asked.Format, Fetched: false) },
        FetchTemplateRequest => Volume with { Role = "template" },
        ForgetTemplateRequest asked => new DeleteVolumeReply(asked.Template, 1, 2),
        ArrivalRequest asked => Volume with { Volume = asked.Volume },
        MeasureVolumeRequest => new MeasureReply(1, 2, 3, 4, 5, 6),
        SpaceRequest asked => new SpaceReply(10, 5, 3, asked.OvercommitPercent, null, 1, 85),
        GuardRequest asked => new GuardReply("vg", asked.On ?? false, null, true, [], [], 7, asked.On is not null),
        FenceHostRequest asked => new FenceHostReply(2, asked.Host, 1),
        ForgetHostRequest asked => new ForgetHostReply(2, asked.Host),
        TrimRequest asked => new TrimReply(1, asked, []),
        ResizeDevicesRequest => new ResizeDeviceReply[] { new("/dev/x", "pv", 1, 2) },
        DrainDeviceRequest asked => new DrainDeviceReply(asked.Device, 0, 1, [new("v", "active")]),
        RemoveDeviceRequest asked => new RemoveDeviceReply(asked.Device, "pv", true, 2, 1),
        DeviceViewRequest => new DeviceViewReply("d", 1, 1, [new("pv", 1)]),
        AddDeviceRequest asked => new AddDeviceReply(asked.Path, "pv", true, 1, 2, 1, 7),
        GarbageRequest asked => new GarbageReply([new("slots", "slot 3", "", "cleared", Collected: asked.Collect)]),
        EventsRequest => Events(),
        JournalRequest => new JournalReply(5, 3, 1024, 2, null, new JournalCommitReply(5, 17, true), [], 0, [], []),
        GetDomainRequest => new DomainReply("d", "/dev/x", "vg", 1, 2, 1, 3, 512, 10, 60, 5, 17, true, 5, true, new SpaceReply(10, 5, 3, null, null, 1, 85)),
        CheckVolumeRequest => new CheckReport(true, [new(true, "volume", "v")]),
        CheckDomainRequest => new CheckReport(true, [new(true, "domain", "d")]),
        ListLeasesRequest => new[] { Lease("a") },
        CreateLeaseRequest asked => Lease(asked.Name),
        DeleteLeaseRequest asked => Lease(asked.Name),
        ShowLeasesRequest => new HeldLeasesReply("d", [], "SDM", null, 1, 2, 3, 4),
        ListGrantsRequest => new AccessReply("p", [new(1, "a", "viewer", default, null, null, "p")]),
        AddGrantRequest asked => new GrantReply(1, asked.Name, asked.Role, default, asked.Ends, asked.By, "p"),
        RemoveGrantRequest asked => new GrantReply(1, asked.Name, "viewer", default, null, null, null),
        ListSnapshotsRequest asked => new SnapshotsReply(asked.Volume, null, Writer,
        [
            .. Volumes().Where(one => one.Role == "internal").DefaultIfEmpty(Volume with { Alias = "monday" })
                .Select(one => new SnapshotReply(DiskSummary.SnapshotName(one), one.Volume, default, 1, 2, "ready")),
        ]),
        LiveStep asked => new LiveStepReply(asked.Task),
        AuthorityRequest => Trusted,
        RebuildLeasesRequest => new RebuildLeasesReply(["a"], []),
        _ => throw new NotSupportedException($"{request}"),
    };

    static LeaseReply Lease(string name) => new(name, 3 << 20, "free", null, null, null, 0, null);

    public Task<IReadOnlyList<HostReply>> HostsAsync() => Known is { } known ? Task.FromResult(known) : throw new IOException("the LUN does not answer");

    public Task<ActivateVolumeReply> ActivateAsync(string reference, bool readOnly, bool exclusive = false) =>
        Task.FromResult(new ActivateVolumeReply(reference, "/s", readOnly, 1, 2, "driver=nbd", []));

    public Task<VolumeReply> DeactivateAsync(string reference, bool force = false) => Task.FromResult(Volume);

    public Task<GuestReply> WatchGuestAsync(WatchGuestRequest request) => Task.FromResult(new GuestReply("g", request.Qmp, "running", []));

    public IReadOnlyList<GuestReply> Guests() => Watched();

    public Task<IReadOnlyList<GuestReply>> ForgetGuestAsync(string name) => Task.FromResult<IReadOnlyList<GuestReply>>([]);

    public string Metrics() => "spm_up 1\n";

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
