using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>Holds a change that a starting node has had to refuse, and runs it again once the node has joined its pool.</summary>
/// <remarks>A node that has never had its host id cannot have carried out any part of that change.</remarks>
static class JoinWait
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    static readonly TimeSpan Election = TimeSpan.FromSeconds(5), Poll = TimeSpan.FromMilliseconds(50);

    /// <summary>libvirt's hook and other nodes have limits of their own, and a guest's stop must not wait.</summary>
    static readonly string[] Immediate = ["/libvirt/hook", "/definition-steps", "/stop", "/deactivate"];

    public static async Task RunAsync(INodeService node, TimeProvider clock, HttpContext context, RequestDelegate next)
    {
        if (!node.IsJoining || !MayWait(context))
        {
            await next(context);
            return;
        }
        // libvirt's hook would refuse a start for good. The steps of a disk operation would wait on after their client has left.
        var path = context.Request.Path;
        if (path.Value!.EndsWith("/start", StringComparison.Ordinal) || path.StartsWithSegments("/v1/disks", StringComparison.Ordinal))
        {
            await AwaitJoinAsync();
            await next(context);
            return;
        }
        try
        {
            await next(context);
        }
        catch (Refusal early) when (early.Code is RefusalCode.Unavailable or RefusalCode.NotLeader && !context.Response.HasStarted
            && node.IsJoining)
        {
            if (!await AwaitJoinAsync())
            {
                throw;
            }
            context.Request.Body.Position = 0;
            await next(context);
        }

        async Task<bool> AwaitJoinAsync()
        {
            var hasJoined = await AwaitAsync(() => !node.IsJoining, Limit);
            await AwaitAsync(() => !hasJoined || node.Status().LeaderUrl is not null, Election);
            return hasJoined;
        }

        async Task<bool> AwaitAsync(Func<bool> holds, TimeSpan limit)
        {
            for (var began = clock.GetTimestamp(); !holds() && clock.GetElapsedTime(began) < limit;)
            {
                await Task.Delay(Poll, clock, context.RequestAborted);
            }
            return holds();
        }
    }

    static bool MayWait(HttpContext context)
    {
        var request = context.Request;
        var isDetach = HttpMethods.IsDelete(request.Method) && request.Path.StartsWithSegments("/v1/attachments", StringComparison.Ordinal);
        var isImmediate = isDetach || Array.Exists(Immediate, end => request.Path.Value!.EndsWith(end, StringComparison.Ordinal));
        // Only a body of disk data is not kept.
        return !HttpMethods.IsGet(request.Method) && !isImmediate && request.Body.CanSeek && Access.CallerOf(context)?.Role != Role.Member;
    }
}
