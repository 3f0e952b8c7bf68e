using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using OvirtSpm.Coordination;
using static System.Net.Http.HttpMethod;

namespace OvirtSpm.Api.Http;

/// <summary>How pool requests travel over HTTP: one table for the server, the client and authorization.</summary>
static class PoolRoutes
{
    const int MaxLargeReads = 2;

    /// <summary>
    /// Enough to move the largest disk over a slow network. An operator's grant to another pool must expire within this time, because it
    /// outlives a local user's membership of the admin group.
    /// </summary>
    public static readonly TimeSpan LongestMove = TimeSpan.FromDays(7);

    static readonly PoolRoute[] routes =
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
            (string volume, ExtendVolumeRequest request, HttpContext http) => Checked(request with { Volume = volume }, http)),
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
            .Sending<DeleteVolumeRequest>(it => new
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
            .Sending<FetchTemplateRequest>(it => new { Template = it.Volume, it.Request }),
        new(Delete, "/templates/{template}", Role.Operator, "template forget '{template}'", (string template, string? request) =>
            new ForgetTemplateRequest(template, request)),
        // The derived request comes first, because a client takes the first route that fits.
        new(Post, "/replicas", Role.Operator, "volume copy '{volume}'",
            (ReplicaRequest request, HttpContext http) => Checked(request, http)),
        new(Post, "/arrivals", Role.Operator, "volume move '{volume}'",
            (ArrivalRequest request, HttpContext http) => Checked(request, http)),
        new(Get, "/access", Role.Admin, () => new ListGrantsRequest()),
        // Operators may let other pools fetch volumes, and revoke that; any other grant requires an admin.
        new(Post, "/access", Role.Operator, "access add '{name}' as {role}", (AddGrantRequest request, HttpContext http) => Access.Require(
            http, request.Ends <= DateTimeOffset.UtcNow + LongestMove ? LeastFor(request.Role) : Role.Admin,
            request with { By = Access.CallerOf(http)?.Who })),
        new(Delete, "/access/{name}", Role.Operator, "access remove '{name}'", (string name, string? role, HttpContext http) =>
            Access.Require(http, LeastFor(role), new RemoveGrantRequest(name, role))),
        new(Get, "/authority", Role.None, () => new AuthorityRequest()),
        new(Post, "/space", Role.Admin, "domain set: rules for space", (SpaceRequest request) => request),
        new(Get, "/guard", Role.Viewer, () => new GuardRequest(null)),
        new(Post, "/guard", Role.Admin, "domain guard", (GuardRequest request) => request),
        new(Post, "/devices", Role.Admin, "domain add-device '{path}'", (AddDeviceRequest request) => request),
        new(Post, "/devices/resize", Role.Admin, "domain resize-device", () => new ResizeDevicesRequest()),
        new(Post, "/devices/drain", Role.Admin, "domain drain-device '{device}'", (DrainDeviceRequest request) => request),
        new(Post, "/devices/remove", Role.Admin, "domain remove-device '{device}'", (RemoveDeviceRequest request) => request),
        new(Post, "/devices/view", Role.Member, "view of the domain's LUNs", (DeviceViewRequest request) => request),
        // An operator can already get a silent host fenced by activating its volume. Fencing any other host requires an admin.
        new(Post, "/hosts/{host}/fence", Role.Operator, "host fence '{host}'", (string host, FenceHostRequest request, HttpContext http) =>
            Access.Require(http, request.Force ? Role.Admin : Role.Operator, request with { Host = host })),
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

    public static void Map(WebApplication app, INodeService node, SavedMemoryGuard saved, AttemptGate attempts)
    {
        // Limit the requests that read megabytes and compete with lease I/O. Other requests are not limited, because they may last as long
        // as a disk copy.
        var reading = new SemaphoreSlim(MaxLargeReads);
        var pool = app.MapGroup("/v1");
        foreach (var route in routes)
        {
            pool.MapMethods(route.Path, [route.Method.Method], route.Least, route.What, route.Bind,
                (http, request) => AnswerAsync(node, http, (IPoolRequest)request!, reading, saved, attempts));
        }
    }

    /// <remarks>A request with two routes uses the GET route when it only reads.</remarks>
    public static (HttpMethod Method, string Path, IPoolRequest? Body) CallOf(IPoolRequest request) =>
        routes.Where(route => route.Request.IsInstanceOfType(request)).MaxBy(route => (route.Method == Get) == request.OnlyReads)
            ?.CallOf(request) ?? throw new InvalidOperationException($"{request.GetType().Name} has no route");

    public static string Volume(string reference) => "v1/volumes/" + Uri.EscapeDataString(reference);

    /// <summary>A move without a token requires an admin: the SPM would access the source as itself, possibly as root.</summary>
    static T Checked<T>(T request, HttpContext http) where T : ArrivalRequest =>
        request.Token is null ? Access.Require(http, Role.Admin, request)
        : AccessToken.Parse(request.Token) is not null ? request : throw Refusal.Invalid(
            "'token' is not a token of the source pool. Omit it, or pass one as printed by 'spm access add'.");

    /// <summary>A host's extend may use the reserve, and takes the volume to be active on that host.</summary>
    static ExtendVolumeRequest Checked(ExtendVolumeRequest request, HttpContext http) =>
        request.HostId is null || Access.CallerOf(http) is { MayBeHost: true } ? request
        : throw new Refusal(RefusalCode.Denied, "only a host of the pool may send 'hostId'. Omit it.");

    /// <summary>The role that is required to grant or revoke the given role.</summary>
    static Role LeastFor(string? given) => "mover".Equals(given, StringComparison.OrdinalIgnoreCase) ? Role.Operator : Role.Admin;

    static async Task<IResult> AnswerAsync(
        INodeService node, HttpRequest http, IPoolRequest request, SemaphoreSlim reading, SavedMemoryGuard saved, AttemptGate attempts)
    {
        if (request.OnlyReads)
        {
            return Results.Ok(await (request is JournalRequest or GarbageRequest or CheckDomainRequest
                ? ReadAsync(node, http, request, reading) : request.AskAsync(node, stop: http.HttpContext.RequestAborted)));
        }
        Operators.Announce(http, request);
        if (request is ITaskRequest work && TaskRoutes.IsAsync(http))
        {
            return await TaskRoutes.BeginAsync(node, http, () => attempts.AdmitAsync(request, async () =>
            {
                await saved.CheckAsync(request);
                var names = await DiskNaming.ReadAsync(node, request);
                var begun = node.Tasks.Begin(work);
                Operators.Note(node.History, http, request, names);
                return begun;
            }));
        }
        // A user's extend is served here if the volume is active on this node, so that its guest gets the space immediately.
        var activeHere = request is ExtendVolumeRequest { HostId: null } extend ? extend.Volume : null;
        return await ApiServer.AtLeaderAsync(node, http, () => attempts.AdmitAsync(request, async () =>
        {
            await saved.CheckAsync(request);
            var names = await DiskNaming.ReadAsync(node, request);
            var reply = await request.AskAsync(node);
            Operators.Note(node.History, http, request, names, reply);
            return reply;
        }), volumeActiveHere: activeHere);
    }

    static async Task<object> ReadAsync(INodeService node, HttpRequest http, IPoolRequest request, SemaphoreSlim reading)
    {
        using var turn = await reading.EnterAsync(http.HttpContext.RequestAborted);
        return await request.AskAsync(node);
    }
}
