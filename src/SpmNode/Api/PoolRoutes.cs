using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OvirtSpm.Contracts;

namespace OvirtSpm.SpmNode.Api;

/// <summary>How requests to a pool travel over HTTP: the route that makes a record of a message, and the message that a client makes of the record.</summary>
static class PoolRoutes
{
    const int MostReading = 2;

    /// <summary>The largest disk over a slow network. What operators allow another pool ends with it, whatever becomes of them.</summary>
    public static readonly TimeSpan LongestMove = TimeSpan.FromDays(7);

    public static void Map(WebApplication app, INodeService node)
    {
        // Megabytes each, beside the leases. The others wait: other requests are not limited, since one may last as long as its copy of a disk.
        var reading = new SemaphoreSlim(MostReading);
        var pool = app.MapGroup("/v1").AddEndpointFilter(async (context, next) => await AnswerAsync(node, context.HttpContext.Request, (IPoolRequest)(await next(context))!, reading));
        pool.MapGet("/volumes", () => new ListVolumesRequest());
        pool.MapGet("/volumes/{volume}", (string volume) => new GetVolumeRequest(volume));
        pool.MapGet("/volumes/{volume}/check", (string volume) => new CheckVolumeRequest(volume));
        pool.MapGet("/volumes/{volume}/measure", (string volume) => new MeasureVolumeRequest(volume));
        pool.MapGet("/volumes/{volume}/snapshots", (string volume) => new ListSnapshotsRequest(volume));
        pool.MapPost("/live-steps", (LiveStep step) => step);
        pool.MapPost("/volumes", (CreateVolumeRequest request) => request);
        pool.MapPost("/volumes/{volume}/extend", (string volume, ExtendVolumeRequest request) => request with { Volume = volume });
        pool.MapPost("/volumes/{volume}/changes", (string volume, VolumeChange change) => change with { Volume = volume });
        pool.MapDelete("/volumes/{volume}", (string volume, string? request, bool? wipe, bool? discard) => new DeleteVolumeRequest(volume, request, wipe ?? false, discard ?? false));
        pool.MapPost("/templates", (AddTemplateRequest request) => request);
        pool.MapPost("/templates/{template}/fetch", (string template, string? request) => new FetchTemplateRequest(template, request));
        pool.MapDelete("/templates/{template}", (string template) => new ForgetTemplateRequest(template));
        pool.MapPost("/arrivals", (ArrivalRequest request, HttpContext http) => Access.Require(http, request.Token is null ? Role.Admin : Role.Operator, Checked(request)));
        pool.MapGet("/access", () => new ListGrantsRequest());
        pool.MapPost("/access", (AddGrantRequest request, HttpContext http) => Access.Require(http, request.Ends <= DateTimeOffset.UtcNow + LongestMove ? LeastFor(request.Role) : Role.Admin, request with { By = Access.CallerOf(http)?.Who }));
        pool.MapDelete("/access/{name}", (string name, string? role, HttpContext http) => Access.Require(http, LeastFor(role), new RemoveGrantRequest(name, role)));
        pool.MapGet("/authority", () => new AuthorityRequest());
        pool.MapPost("/space", (SpaceRequest request) => request);
        pool.MapGet("/guard", () => new GuardRequest(null));
        pool.MapPost("/guard", (GuardRequest request) => request);
        pool.MapPost("/devices", (AddDeviceRequest request) => request);
        pool.MapGet("/garbage", () => new GarbageRequest(Collect: false));
        pool.MapPost("/garbage/collect", () => new GarbageRequest(Collect: true));
        pool.MapGet("/journal", () => new JournalRequest());
        pool.MapGet("/events", (long? after, DateTimeOffset? since, string? kind, int? limit) => new EventsRequest(after, since, kind, limit));
        pool.MapGet("/domain", () => new GetDomainRequest());
        pool.MapGet("/domain/check", () => new CheckDomainRequest());
        pool.MapGet("/leases", () => new ListLeasesRequest());
        pool.MapPost("/leases", (CreateLeaseRequest request) => request);
        pool.MapGet("/leases/held", () => new ShowLeasesRequest());
        pool.MapPost("/leases/index", () => new RebuildLeasesRequest());
    }

    /// <returns>The body is the request itself where its route has one.</returns>
    public static (HttpMethod Method, string Path, IPoolRequest? Body) CallOf(IPoolRequest request) => request switch
    {
        ListVolumesRequest => (HttpMethod.Get, "v1/volumes", null),
        GetVolumeRequest asked => (HttpMethod.Get, Volume(asked.Volume), null),
        CheckVolumeRequest asked => (HttpMethod.Get, Volume(asked.Volume) + "/check", null),
        MeasureVolumeRequest asked => (HttpMethod.Get, Volume(asked.Volume) + "/measure", null),
        ListSnapshotsRequest asked => (HttpMethod.Get, Volume(asked.Volume) + "/snapshots", null),
        LiveStep => (HttpMethod.Post, "v1/live-steps", request),
        CreateVolumeRequest => (HttpMethod.Post, "v1/volumes", request),
        ExtendVolumeRequest asked => (HttpMethod.Post, Volume(asked.Volume) + "/extend", request),
        VolumeChange asked => (HttpMethod.Post, Volume(asked.Volume) + "/changes", request),
        DeleteVolumeRequest asked => (HttpMethod.Delete, Volume(asked.Volume) + Query(asked), null),
        AddTemplateRequest => (HttpMethod.Post, "v1/templates", request),
        FetchTemplateRequest asked => (HttpMethod.Post, $"v1/templates/{Uri.EscapeDataString(asked.Volume)}/fetch{(asked.Request is null ? "" : "?request=" + Uri.EscapeDataString(asked.Request))}", null),
        ForgetTemplateRequest asked => (HttpMethod.Delete, "v1/templates/" + Uri.EscapeDataString(asked.Template), null),
        ArrivalRequest => (HttpMethod.Post, "v1/arrivals", request),
        ListGrantsRequest => (HttpMethod.Get, "v1/access", null),
        AddGrantRequest => (HttpMethod.Post, "v1/access", request),
        RemoveGrantRequest asked => (HttpMethod.Delete, $"v1/access/{Uri.EscapeDataString(asked.Name)}{(asked.Role is null ? "" : "?role=" + Uri.EscapeDataString(asked.Role))}", null),
        AuthorityRequest => (HttpMethod.Get, "v1/authority", null),
        SpaceRequest => (HttpMethod.Post, "v1/space", request),
        GuardRequest { On: null } => (HttpMethod.Get, "v1/guard", null),
        GuardRequest => (HttpMethod.Post, "v1/guard", request),
        AddDeviceRequest => (HttpMethod.Post, "v1/devices", request),
        GarbageRequest asked => asked.Collect ? (HttpMethod.Post, "v1/garbage/collect", null) : (HttpMethod.Get, "v1/garbage", null),
        JournalRequest => (HttpMethod.Get, "v1/journal", null),
        EventsRequest asked => (HttpMethod.Get, "v1/events" + Query(asked), null),
        GetDomainRequest => (HttpMethod.Get, "v1/domain", null),
        CheckDomainRequest => (HttpMethod.Get, "v1/domain/check", null),
        ListLeasesRequest => (HttpMethod.Get, "v1/leases", null),
        CreateLeaseRequest => (HttpMethod.Post, "v1/leases", request),
        ShowLeasesRequest => (HttpMethod.Get, "v1/leases/held", null),
        RebuildLeasesRequest => (HttpMethod.Post, "v1/leases/index", null),
        _ => throw new InvalidOperationException($"{request.GetType().Name} has no route"),
    };

    public static string Volume(string reference) => "v1/volumes/" + Uri.EscapeDataString(reference);

    /// <summary>Without a token the SPM would ask as itself, and may be root there.</summary>
    static ArrivalRequest Checked(ArrivalRequest request) => request.Token is null || AccessToken.Parse(request.Token) is not null
        ? request : throw Refusal.Invalid(
            "'token' is not a token of the source pool. Omit it, or pass one as printed by 'spm access add'.");

    /// <summary>What somebody has to be who gives a role or takes it back.</summary>
    static Role LeastFor(string? given) => "mover".Equals(given, StringComparison.OrdinalIgnoreCase) ? Role.Operator : Role.Admin;

    static string Query(DeleteVolumeRequest asked) =>
        $"?wipe={(asked.Wipe ? "true" : "false")}{(asked.Discard ? "&discard=true" : "")}{(asked.Request is null ? "" : "&request=" + Uri.EscapeDataString(asked.Request))}";

    static string Query(EventsRequest asked) => string.Concat(new[]
    {
        asked.After is { } after ? $"after={after}" : null, asked.Since is { } since ? $"since={Uri.EscapeDataString($"{since.UtcDateTime:O}")}" : null,
        asked.Kind is { } kind ? $"kind={Uri.EscapeDataString(kind)}" : null, asked.Limit is { } limit ? $"limit={limit}" : null,
    }.OfType<string>().Select((part, at) => (at == 0 ? "?" : "&") + part));

    static async Task<IResult> AnswerAsync(INodeService node, HttpRequest http, IPoolRequest request, SemaphoreSlim reading)
    {
        if (request.OnlyReads)
        {
            return Results.Ok(await (request is JournalRequest or GarbageRequest or CheckDomainRequest ? ReadAsync(node, http, request, reading) : request.AskAsync(node)));
        }
        Operators.Announce(http, request);
        if (request is ITaskRequest work && TaskRoutes.IsAsync(http))
        {
            return await TaskRoutes.BeginAsync(node, http, () =>
            {
                var begun = node.Tasks.Begin(work);
                Operators.Note(node.History, http, request);
                return begun;
            });
        }
        // A person who asks for space is answered where the volume is active: its guest gets it at once.
        var activeHere = request is ExtendVolumeRequest { HostId: null } extend ? extend.Volume : null;
        return await ApiServer.AtLeaderAsync(node, http, async () =>
        {
            var reply = await request.AskAsync(node);
            Operators.Note(node.History, http, request, reply);
            return reply;
        }, volumeActiveHere: activeHere);
    }

    static async Task<object> ReadAsync(INodeService node, HttpRequest http, IPoolRequest request, SemaphoreSlim reading)
    {
        await reading.WaitAsync(http.HttpContext.RequestAborted);
        try
        {
            return await request.AskAsync(node);
        }
        finally
        {
            reading.Release();
        }
    }
}
