using static System.Net.Http.HttpMethod;

namespace OvirtSpm.Api.Http;

/// <summary>How pool requests travel over HTTP: one table for the server, the client and authorization.</summary>
/// <remarks><see cref="PoolEndpoints"/> demands a higher role for the content of some requests.</remarks>
static class PoolRoutes
{
    /// <summary>
    /// Enough to move the largest disk over a slow network. An operator's grant to another pool must expire within this time, because it
    /// outlives a local user's membership of the admin group.
    /// </summary>
    public static readonly TimeSpan LongestMove = TimeSpan.FromDays(7);

    public static readonly IReadOnlyList<PoolRoute> All =
    [
        new(Get, "/volumes", Role.Viewer, (bool? staleSizes) => new ListVolumesRequest(staleSizes)),
        new(Get, "/volumes/{volume}", Role.Viewer, (string volume) => new GetVolumeRequest(volume)),
        new(Get, "/volumes/{volume}/check", Role.Viewer, (string volume) => new CheckVolumeRequest(volume)),
        new(Get, "/volumes/{volume}/measure", Role.Viewer, (string volume) => new MeasureVolumeRequest(volume)),
        new(Get, "/volumes/{volume}/snapshots", Role.Viewer, (string volume, bool? withInternal) =>
            new ListSnapshotsRequest(volume, withInternal)),
        new(Post, "/requests", Role.Operator, "remember request {request}", (RememberRequest request) => request),
        new(Post, "/live-steps", Role.Member, "step {step} of task {task}", (LiveStep step) => step),
        new(Post, "/guest-volumes", Role.Member, "guest volume {volume} of guest '{name|guest}'", (GuestVolumeRequest request) => request),
        new(Post, "/volumes", Role.Operator, "volume create '{alias|volume}'", (CreateVolumeRequest request) => request),
        new(Post, "/volumes/{volume}/extend", Role.Operator, "volume extend '{volume}'",
            (string volume, ExtendVolumeRequest request) => request with { Volume = volume }),
        new(Post, "/volumes/{volume}/refresh", Role.Operator, "volume refresh '{volume}'", (string volume, RefreshVolumeRequest request) =>
            request with { Volume = volume }),
        new(Post, "/volumes/{volume}/changes", Role.Operator, "volume {change} '{volume}'",
            (string volume, VolumeChange change) => change with { Volume = volume }),
        new PoolRoute(Delete, "/volumes/{volume}", Role.Operator, "volume delete '{volume}'",
            (string volume, string? request, bool? wipe, bool? discard, bool? withSnapshots, bool? keepParents) =>
                new DeleteVolumeRequest(volume, request, wipe ?? false, discard ?? false, withSnapshots ?? false)
                {
                    KeepParents = keepParents ?? false,
                })
            .Sending((DeleteVolumeRequest it) => new
            {
                it.Volume,
                it.Wipe,
                Discard = it.Discard ? "true" : null,
                WithSnapshots = it.WithSnapshots ? "true" : null,
                KeepParents = it.KeepParents ? "true" : null,
                it.Request,
            }),
        // This requires an admin, because the node reads the named source with its own privileges.
        new(Post, "/templates", Role.Admin, "template add '{alias|template}'", (AddTemplateRequest request) => request),
        new PoolRoute(Post, "/templates/{template}/fetch", Role.Operator, "template fetch '{template}'",
            (string template, string? request) =>
            new FetchTemplateRequest(template, request))
            .Sending((FetchTemplateRequest it) => new { Template = it.Volume, it.Request }),
        new(Delete, "/templates/{template}", Role.Operator, "template forget '{template}'", (string template, string? request) =>
            new ForgetTemplateRequest(template, request)),
        // The derived request comes first, because a client takes the first route that fits.
        new(Post, "/replicas", Role.Operator, "volume copy '{volume}'", (ReplicaRequest request) => request),
        new(Post, "/arrivals", Role.Operator, "volume move '{volume}'", (ArrivalRequest request) => request),
        new(Get, "/access", Role.Admin, () => new ListGrantsRequest()),
        new(Post, "/access", Role.Operator, "access add '{name}' as {role}", (AddGrantRequest request) => request),
        new(Delete, "/access/{name}", Role.Operator, "access remove '{name}'", (string name, string? role) =>
            new RemoveGrantRequest(name, role)),
        new(Get, "/authority", Role.None, () => new AuthorityRequest()),
        new(Post, "/space", Role.Admin, "domain set: rules for space", (SpaceRequest request) => request),
        new(Get, "/guard", Role.Viewer, () => new GuardRequest(null)),
        new(Post, "/guard", Role.Admin, "domain guard", (GuardRequest request) => request),
        new(Post, "/devices", Role.Admin, "domain add-device '{path}'", (AddDeviceRequest request) => request),
        new(Post, "/devices/resize", Role.Admin, "domain resize-device", () => new ResizeDevicesRequest()),
        new(Post, "/devices/drain", Role.Admin, "domain drain-device '{device}'", (DrainDeviceRequest request) => request),
        new(Post, "/devices/remove", Role.Admin, "domain remove-device '{device}'", (RemoveDeviceRequest request) => request),
        new(Post, "/devices/view", Role.Member, "view of the domain's LUNs", (DeviceViewRequest request) => request),
        new(Post, "/hosts/{host}/fence", Role.Operator, "host fence '{host}'", (string host, FenceHostRequest request) =>
            request with { Host = host }),
        new(Delete, "/hosts/{host}", Role.Admin, "host forget '{host}'", (string host) => new ForgetHostRequest(host)),
        // The garbage, journal and check routes require an operator, because their large reads compete with lease I/O.
        new(Get, "/garbage", Role.Operator, () => new GarbageRequest(Collect: false)),
        new(Post, "/garbage/collect", Role.Admin, "domain garbage: collect", () => new GarbageRequest(Collect: true)),
        new(Get, "/journal", Role.Operator, () => new JournalRequest()),
        new(Get, "/events", Role.Viewer, (long? after, DateTimeOffset? since, string? kind, int? limit) =>
            new EventsRequest(after, since, kind, limit)),
        new(Get, "/domain", Role.Viewer, () => new GetDomainRequest()),
        new(Get, "/domain/check", Role.Operator, () => new CheckDomainRequest()),
        new(Post, "/domain/trim", Role.Admin, "domain trim", (TrimRequest request) => request),
        new(Get, "/leases", Role.Viewer, () => new ListLeasesRequest()),
        new(Post, "/leases", Role.Operator, "lease create '{name}'", (CreateLeaseRequest request) => request),
        new(Delete, "/leases/{name}", Role.Operator, "lease delete '{name}'", (string name) => new DeleteLeaseRequest(name)),
        new(Get, "/leases/held", Role.Viewer, () => new ShowLeasesRequest()),
        new(Post, "/leases/index", Role.Admin, "lease rebuild-index", () => new RebuildLeasesRequest()),
    ];

    /// <remarks>A request with two routes uses the GET route when it only reads.</remarks>
    public static (HttpMethod Method, string Path, IPoolRequest? Body) CallOf(IPoolRequest request) =>
        All.Where(route => route.Request.IsInstanceOfType(request)).MaxBy(route => (route.Method == Get) == request.OnlyReads)
            ?.CallOf(request) ?? throw new InvalidOperationException($"{request.GetType().Name} has no route");

    public static string Volume(string reference) => "v1/volumes/" + Uri.EscapeDataString(reference);
}
