using System.Text.Json.Nodes;
using OvirtSpm.Contracts;

namespace OvirtSpm.SpmNode.Tests.Surface;

/// <summary>What the OpenAPI document shows as examples, and what its routes are called with in a test.</summary>
static class ApiExamples
{
    const string Volume = "892686f7-9d9a-4a0c-9e4c-0a3b1f2f5d11", Request = "3.0f8fad5bd9cb469fa16570867728950e.17",
        Template = "4c1de6a9-6b0a-4f0e-9a56-51c8a0d2b7e3", GuestTask = "2-9f3c51d07be2a644";

    static readonly Guid domain = Guid.Parse("6a4a9a5e-5c0e-4a52-8d3e-2f0f7a9a1c55");

    static readonly DateTimeOffset time = new(2026, 2, 1, 3, 12, 41, TimeSpan.Zero);

    static readonly CreateVolumeRequest creation = new(Volume, null, 20L << 30, "cow", "vm1");

    /// <summary>Every body that can be sent, and the answers that clients see most.</summary>
    public static readonly IReadOnlyList<object> All =
    [
        creation,
        new CreateDiskRequest("vm1", 20L << 30),
        new CloneDiskRequest("vm1-test"),
        new ResizeDiskRequest(40L << 30),
        new SnapshotDiskRequest("monday"),
        new RevertDiskRequest("monday"),
        new CompactDiskRequest(),
        new MoveDiskRequest("nas"),
        new DrainDomainRequest(["nas"]),
        new DrainLunRequest("/dev/mapper/3600a0b80002f4d2f"),
        new EvacuateHostRequest(),
        new ReturnGuestsRequest(),
        new RefreshVolumeRequest(20L << 30),
        new ExtendVolumeRequest(8L << 30, null, null, null),
        new VolumeChange.Resize(40L << 30),
        new UploadRequest(20L << 30, creation),
        new UploadChange.Zero(0, 1 << 20),
        new ChannelRequest(4711, 40, "9F86D081884C7D659A2FEAA0C55AD015"),
        new DelegationRequest(DelegationSteps.Describe),
        new ArrivalRequest("http://192.0.2.9:7400", "vm1"),
        new ReplicaRequest("http://192.0.2.9:7400", "debian"),
        new MovedDiskRequest("db"),
        new UnplugDiskRequest("web", "vdb"),
        new RegisterGuestRequest(),
        new StartGuestRequest(),
        new StopGuestRequest(),
        new FitRequest(["Network:default"]),
        new CloneGuestRequest("web2"),
        new RenameGuestRequest("legacy"),
        new MigrateGuestRequest("hostb"),
        new TunnelRequest(Guid.Parse(Template), Guid.Parse(Volume), "web", Runs: true, Autostart: false),
        new DeleteGuestRequest(Disks: true),
        new SnapshotGuestRequest("monday"),
        new DeleteGuestSnapshotRequest("monday"),
        new RevertGuestRequest("monday"),
        new HoldGuestRequest(Guid.Parse(Template)),
        new RecordStep.Read(),
        new AdvanceRequest(1),
        new GuestSettingsRequest(Restart: true, Order: 1),
        new PowerOffRequest(Force: false, OnlyChecks: false),
        new RestartRequest(Guid.Parse(Template), "hostb"),
        new WithdrawRequest(Guid.Parse(Template)),
        new DefinitionStep.Find("web"),
        new GuestVolumeRequest(Guid.Parse(Volume), domain, "web"),
        new RememberRequest(Request, Guid.Parse(Template)),
        new ImportDisksRequest("web", "mirror", new Dictionary<string, string> { ["vda"] = "06c3fe16-5b0e-4c59-9d0b-3f6f1c2a7e41" }),
        new DepartureRequest("vm1", domain, Request),
        new AddDeviceRequest("/dev/mapper/3600a0b80002f4d2f"),
        new SpaceRequest(OvercommitPercent: 300, ReservePercent: 5, WarnPercent: 85),
        new GuardRequest(On: true),
        new FenceHostRequest(Force: true),
        new TrimRequest(Device: 0, Extent: 128),
        new DrainDeviceRequest("/dev/mapper/3600a0b80002f4d2f"),
        new RemoveDeviceRequest("/dev/mapper/3600a0b80002f4d2f"),
        new DeviceViewRequest(),
        new CreateLeaseRequest("backup"),
        new AddTemplateRequest(Template, "nbd://192.0.2.9/debian12", "qcow2", "debian12"),
        new WatchGuestRequest("/run/qemu/vm1.qmp", "vm1", "auto_resume"),
        new AttachRequest(Qmp: "/run/qemu/vm1.qmp"),
        new LibvirtHookRequest("prepare", $"<domain><name>vm1</name><uuid>{domain}</uuid></domain>"),
        new PlugDiskRequest("vm1", "data"),
        new GuestWork.Snapshot("before-update") { Disks = ["vm1"] },
        new BackupLocation("host1", "/backup/spm", "/backup"),
        new BackupRunReply(BackupRunReply.All, "/backup"),
        new BackupStart(BackupRunReply.All, "/backup"),
        new BackupReport([new(Volume, "vm1")], Succeeded: true),
        new LiveStep.End(LiveEnding.Settled) { Task = GuestTask },
        new PeerStep.Keep(GuestTask),
        new AddGrantRequest("prometheus", "metrics", "9F86D081884C7D659A2FEAA0C55AD015A3BF4F1B2B0B822CD15D6C15B0F00A08"),
        new HandOverRequest("hostb", "update"),
        new HandOverNotice(HandOverStage.Prepare, 1, 8, 2),
        new HostWishesRequest(1, Maintenance: false),
        new ConfirmDeadRequest("hostb"),
        new EventNotice([PoolEvent.Of(EventKind.Paused, "guest 'vm1' is paused: I/O on a disk failed")
            with { Time = time, Host = "hostb", HostId = 2, Guest = "vm1" }]),
        new VolumeReply(Volume, Volume, null, "leaf", "vm1", "cow", "sparse", 20L << 30, 1L << 30, 22L << 30, 3, "ready", ["hosta"], []),
        new TaskReply(Request, "copy", Volume, "running", 0.25, true),
        new ErrorReply("no volume 'vm7'. 'spm volume list' shows those that there are.", nameof(RefusalCode.NotFound)),
    ];

    /// <returns>What a parameter means, where the route does not say it, and a value.</returns>
    public static (string? Description, JsonNode? Example) Of(string parameter, string path) => parameter switch
    {
        "volume" when path.Contains("transfers", StringComparison.Ordinal) => (null, Volume),
        "volume" => (Value("`VOLUME`"), "vm1"),
        "disk" => ("A volume, or the UUID of its image.", "vm1"),
        "template" => (Value("`VOLUME`"), "debian12"),
        "guest" => ("The name or UUID of a libvirt domain.", "web"),
        "host" => (Value("`HOST`"), "hostb"),
        "task" when path.Contains("guest-tasks", StringComparison.Ordinal) => (null, GuestTask),
        "task" or "transfer" or "request" => (Value("request id"), Request),
        "name" => (null, path.Contains("guests", StringComparison.Ordinal) ? "vm1" : "prometheus"),
        "ranges" => (null, "0-2047,8192-10239"),
        "channel" or "attempt" or "tunnel" => (null, Template),
        "stream" => (null, "memory"),
        "offset" => (null, 0),
        "snapshot" => (null, "monday"),
        "since" => (null, "2026-02-01T00:00:00Z"),
        "kind" => (null, EventKind.Led),
        "wait" => (null, 20),
        _ => (null, null),
    };

    static string Value(string name) =>
        ApiDocumentMaker.Plain(ReferencePage.Rows("value").Single(row => row["value"].StartsWith(name, StringComparison.Ordinal))["forms"]);
}
