using static System.Net.Http.HttpMethod;

namespace OvirtSpm.Api.Http;

/// <summary>How changes of disks and of whole guests travel over HTTP: one table for <see cref="DiskRoutes"/> and the client.</summary>
static class DiskChangeRoutes
{
    public const string Disk = "/disks/{disk}";

    const string Guest = "/definitions/{guest}";

    public static readonly IReadOnlyList<PoolRoute> All =
    [
        new(Post, "/disks", Role.Operator, "disk create '{name}'", (CreateDiskRequest request) => request),
        new(Post, $"{Disk}/clones", Role.Operator, "disk clone '{disk}' to '{name}'",
            (string disk, CloneDiskRequest request) => request with { Disk = disk }),
        new(Post, $"{Disk}/resize", Role.Operator, "disk resize '{disk}' to {sizeBytes} bytes",
            (string disk, ResizeDiskRequest request) => request with { Disk = disk }),
        new(Post, $"{Disk}/snapshots", Role.Operator, "snapshot create '{disk}' '{name}'",
            (string disk, SnapshotDiskRequest request) => request with { Disk = disk }),
        new(Delete, Disk + "/snapshots/{snapshot}", Role.Operator, "snapshot delete '{disk}' '{snapshot}'",
            (string disk, string snapshot, bool? pull, long? bytesPerSecond, bool? dropInternalSnapshots, string? request) =>
                new DeleteSnapshotRequest(snapshot, pull ?? false, bytesPerSecond ?? 0, dropInternalSnapshots)
                {
                    Disk = disk, Request = request,
                }),
        new(Post, $"{Disk}/revert", Role.Operator, "snapshot revert '{disk}' '{snapshot}'",
            (string disk, RevertDiskRequest request) => request with { Disk = disk }),
        new(Post, $"{Disk}/compact", Role.Operator, "disk compact '{disk}'",
            (string disk, CompactDiskRequest? request) => (request ?? new()) with { Disk = disk }),
        // A move needs an admin, because the caller may have no role in the other domain.
        new(Post, $"{Disk}/move", Role.Admin, "disk move '{disk}' to '{to}'",
            (string disk, MoveDiskRequest request) => request with { Disk = disk }),
        new(Post, $"{Disk}/protection", Role.Operator, "disk protect '{disk}'",
            (string disk, string? request) => new ProtectDiskRequest(On: true) { Disk = disk, Request = request }),
        new(Delete, $"{Disk}/protection", Role.Operator, "disk unprotect '{disk}'",
            (string disk, string? request) => new ProtectDiskRequest(On: false) { Disk = disk, Request = request }),
        new(Delete, Disk, Role.Operator, "disk delete '{disk}'", (string disk, bool? wipe, bool? discard, string? request) =>
            new DeleteDiskRequest(wipe ?? false, discard ?? false) { Disk = disk, Request = request }),
        new(Post, "/drains/domain", Role.Admin, "domain drain to '{to}'", (DrainDomainRequest request) => request),
        new(Post, "/drains/device", Role.Admin, "domain drain-device '{device}'", (DrainLunRequest request) => request),
        OfHost(new(Post, "/hosts/{host}/evacuation", Role.Admin, "host evacuate '{host}'",
            (string host, EvacuateHostRequest? request) => (request ?? new()) with { Disk = host })),
        OfHost(new(Post, "/hosts/{host}/return", Role.Admin, "host maintenance '{host}' off --bring-back",
            (string host, ReturnGuestsRequest? request) => (request ?? new()) with { Disk = host })),
        OfGuest(new(Post, $"{Guest}/clones", Role.Admin, "guest clone '{guest}' to '{name|names}'",
            (string guest, CloneGuestRequest request) => request with { Disk = guest })),
        OfGuest(new(Post, $"{Guest}/name", Role.Admin, "guest rename '{guest}' to '{name}'",
            (string guest, RenameGuestRequest request) => request with { Disk = guest })),
        OfGuest(new(Post, $"{Guest}/deletion", Role.Admin, "guest delete '{guest}'",
            (string guest, DeleteGuestRequest? request) => (request ?? new()) with { Disk = guest })),
        OfGuest(new(Post, $"{Guest}/snapshots", Role.Operator, "snapshot create of guest '{guest}' '{name}'",
            (string guest, SnapshotGuestRequest request) => request with { Disk = guest })),
        OfGuest(new(Post, $"{Guest}/snapshot-deletion", Role.Operator, "snapshot delete of guest '{guest}' '{snapshot}'",
            (string guest, DeleteGuestSnapshotRequest request) => request with { Disk = guest })),
        OfGuest(new(Post, $"{Guest}/restore", Role.Admin, "guest restore '{guest}' in place",
            (string guest, HoldGuestRequest request) => request with { Disk = guest })),
        OfGuest(new(Post, $"{Guest}/migration", Role.Admin, "guest migrate '{guest}'",
            (string guest, MigrateGuestRequest? request) => (request ?? new()) with { Disk = guest })),
        // H9: a revert brings back old XML.
        OfGuest(new(Post, $"{Guest}/revert", Role.Admin, "snapshot revert of guest '{guest}' '{snapshot}'",
            (string guest, RevertGuestRequest request) => request with { Disk = guest })),
    ];

    public static (HttpMethod Method, string Path, DiskRequest? Body) CallOf(DiskRequest request) =>
        All.First(route => route.Request == request.GetType() && (request is not ProtectDiskRequest(false) || route.Method == Delete))
            .CallOf(request);

    static PoolRoute OfHost(PoolRoute route) => route.Sending((HostGuestsRequest request) => new { Host = request.Disk });

    static PoolRoute OfGuest(PoolRoute route) => route.Sending((GuestRequest request) => new { Guest = request.Disk });
}
