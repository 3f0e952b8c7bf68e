using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using OvirtSpm.Coordination;

namespace OvirtSpm.Api.Http;

/// <summary>Serves the <see cref="PoolRoutes"/>.</summary>
static class PoolEndpoints
{
    const int MaxLargeReads = 2;

    public static void Map(WebApplication app, INodeService node, SavedMemoryGuard saved, AttemptGate attempts)
    {
        // Limit the requests that read megabytes and compete with lease I/O. Other requests are not limited, because they may last as long
        // as a disk copy.
        var reading = new SemaphoreSlim(MaxLargeReads);
        var pool = app.MapGroup("/v1");
        foreach (var route in PoolRoutes.All)
        {
            pool.MapMethods(route.Path, [route.Method.Method], route.Least, route.What, route.Bind,
                (http, request) => AnswerAsync(node, http, Authorize((IPoolRequest)request!, http.HttpContext), reading, saved, attempts));
        }
    }

    /// <summary>Refuses a request whose content needs more than the role of its route.</summary>
    static IPoolRequest Authorize(IPoolRequest request, HttpContext http)
    {
        switch (request)
        {
            // A host's extend may use the reserve, and takes the volume to be active on that host.
            case ExtendVolumeRequest { HostId: not null } when Access.CallerOf(http) is not { MayBeHost: true }:
                throw new Refusal(RefusalCode.Denied, "only a host of the pool may send 'hostId'. Omit it.");
            // Without a token, the SPM would access the source of a move as itself, possibly as root.
            case ArrivalRequest { Token: null }:
                return Access.Require(http, Role.Admin, request);
            case ArrivalRequest move when AccessToken.Parse(move.Token) is null:
                throw Refusal.Invalid("'token' is not a token of the source pool. Omit it, or pass one as printed by 'spm access add'.");
            // Operators may let other pools fetch volumes, and revoke that; any other grant requires an admin.
            case AddGrantRequest grant:
                var least = grant.Ends <= DateTimeOffset.UtcNow + PoolRoutes.LongestMove ? LeastFor(grant.Role) : Role.Admin;
                return Access.Require(http, least, grant with { By = Access.CallerOf(http)?.Who });
            case RemoveGrantRequest removal:
                return Access.Require(http, LeastFor(removal.Role), request);
            // An operator can already get a silent host fenced by activating its volume. Fencing any other host requires an admin.
            case FenceHostRequest fence:
                return Access.Require(http, fence.Force ? Role.Admin : Role.Operator, request);
            default:
                return request;
        }
    }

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
