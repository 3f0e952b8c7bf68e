using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace OvirtSpm.Api.Http;

/// <summary>HTTP <c>/v1</c> for peers and people, <c>/metrics</c>, <c>/healthz</c>. Verbs that change the pool are redirected to the leader.</summary>
static class ApiServer
{
    /// <summary>Far above any request. Larger ones cost memory and time of a node that has leases to renew; pieces of a disk set a limit of their own.</summary>
    public const long LargestRequestBytes = 64 << 10;

    /// <summary>Which host is meant, by name or host id, where it is not the one that is asked.</summary>
    public const string HostHeader = "Spm-Host";

    /// <param name="listener">Bound and listening; stays the caller's. Null if a gateway has the port.</param>
    /// <param name="life">What begins and ends with the API. Its end has no time limit: the framework's 30 s would cut a hand-over off.</param>
    public static WebApplication Build(Socket? listener, INodeService node, IHostedService? life = null, ApiDoors? doors = null)
    {
        doors ??= new ApiDoors();
        var access = new Access(doors.Callers, doors.Members, doors.People);
        // The other builders read appsettings.json where the node happens to be started, and watch every directory below: started in /, as
        // services are, the whole machine's, mounts included (measured: 5 s before the first answer instead of 0.7).
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel =>
        {
            foreach (var door in new[] { listener, doors.Local, doors.Gateway }.OfType<Socket>())
            {
                kestrel.ListenHandle((ulong)door.Handle, connections =>
                {
                    connections.Use(ApiErrors.NoteDefects);
                    if (door == listener)
                    {
                        connections.Use(new ConnectionLimit(ConnectionLimit.OfThisProcess(), doors.Audit).Guard);
                    }
                    connections.Use(door == doors.Gateway ? access.RememberGateway : access.Remember);
                    if (door != doors.Local && doors.Members is { } members)
                    {
                        TlsListener.Open(connections, members, doors.People);
                    }
                });
            }
            kestrel.Limits.MaxRequestBodySize = LargestRequestBytes;
        });
        if (life is not null)
        {
            builder.Services.AddSingleton(life).Configure<HostOptions>(host => host.ShutdownTimeout = Timeout.InfiniteTimeSpan);
        }
        builder.Services.AddRouting();
        builder.Services.Configure<JsonOptions>(options =>
        {
            options.SerializerOptions.DefaultIgnoreCondition = WireJson.Options.DefaultIgnoreCondition;
            // Programs write the fields of an object in an order of their own: the one that says which kind it is may come last.
            options.SerializerOptions.AllowOutOfOrderMetadataProperties = true;
            foreach (var converter in WireJson.Options.Converters)
            {
                options.SerializerOptions.Converters.Add(converter);
            }
        });
        var app = builder.Build();
        if (doors.OwnPath.Length > 0)
        {
            app.Use((context, next) => DomainPath.StripAsync(doors.OwnPath, context, next));
        }
        if (doors.Audit is { } audit)
        {
            app.Use(new Audit(audit, node.History, TimeProvider.System).WatchAsync);
        }
        app.Use(ApiErrors.HandleAsync);
        app.Use(new WebPages(doors.Names).CheckAsync);
        app.UseRouting();
        app.Use(access.CheckAsync);
        app.Use(RouteNames.DecodeAsync);
        if (doors.Forwarder is { } forwarder)
        {
            app.Use((context, next) => RememberAsync(forwarder, context, next));
        }
        app.Use((context, next) => ChooseHostAsync(node, context, next));
        MapReading(app, node);
        PoolRoutes.Map(app, node);
        MapLocal(app, node);
        MapHosts(app, node);
        AccessRoutes.Map(app, node, doors.People);
        TaskRoutes.Map(app, node);
        GuestTaskRoutes.Map(app, node);
        AttachmentRoutes.Map(app, node);
        TransferRoutes.Map(app, node);
        ApiDocument.Map(app);
        PageRoutes.Map(app, node, doors);
        return app;
    }

    /// <summary>Somebody asks another host, through this one that knows him.</summary>
    static async Task ChooseHostAsync(INodeService node, HttpContext context, RequestDelegate next)
    {
        if (context.Request.Headers[HostHeader] is { Count: > 0 } meant && context.Connection.ClientCertificate is null && Access.CallerOf(context) is { Role: >= Role.Viewer }
            && await node.Hosts.RedirectToHostAsync(Uri.UnescapeDataString(meant.ToString())) is { } there)
        {
            await (await RedirectToAsync(there, context.Request)).ExecuteAsync(context);
            return;
        }
        await next(context);
    }

    static void MapReading(WebApplication app, INodeService node)
    {
        app.MapGet("/v1/status", Role.Viewer, async (HttpRequest http) =>
        {
            var status = await node.ReadStatusAsync();
            return status with { PassesOn = status.LeaderUrl is { Length: > 0 } leader && ForwarderOf(leader, http) is not null };
        });
        app.MapGet("/v1/hosts", Role.Viewer, node.HostsAsync);
        app.MapGet("/metrics", Role.Metrics, () => Results.Text(node.Metrics(), "text/plain; version=0.0.4; charset=utf-8"));
        app.MapGet("/healthz", Role.None, () =>
        {
            var status = node.Status();
            return status.LeaseMarginSeconds > 0
                ? Results.Text("ok\n")
                : Results.Text("no valid host id lease\n", statusCode: StatusCodes.Status503ServiceUnavailable);
        });
    }

    static void MapLocal(WebApplication app, INodeService node)
    {
        app.MapPost("/v1/events", Role.Member, (EventNotice notice) => node.Take(notice));
        app.MapPost("/v1/volumes/{volume}/activate", Role.Operator, (string volume, bool? readOnly, bool? exclusive) =>
            node.ActivateAsync(volume, readOnly ?? false, exclusive ?? false));
        app.MapPost("/v1/volumes/{volume}/deactivate", Role.Operator, (string volume, bool? force) =>
            node.DeactivateAsync(volume, force ?? false));
        app.MapGet("/v1/guests", Role.Viewer, node.Guests);
        app.MapPost("/v1/guests", Role.Operator, (WatchGuestRequest request) => node.WatchGuestAsync(request));
        app.MapDelete("/v1/guests/{name}", Role.Operator, (string name) => node.ForgetGuestAsync(name));
    }

    static void MapHosts(WebApplication app, INodeService node)
    {
        app.MapPost("/v1/handover", Role.Member, (HandOverRequest request, HttpRequest http) =>
            AtLeaderAsync(node, http, () => Noted(node, http, $"host handover{(request.To is { } to ? $" to '{to}'" : "")}: {request.Why ?? "no reason given"}", node.Hosts.HandOverAsync(request))));
        app.MapPost("/v1/handover/notice", Role.Member, (HandOverNotice notice) => node.Hosts.HearAsync(notice));
        app.MapPost("/v1/hosts/{host}/wishes", Role.Admin, async (string host, HostWishesRequest request, HttpRequest http) =>
            await node.Hosts.RedirectToHostAsync(host) is { } there ? await RedirectToAsync(there, http) : Results.Ok(await Noted(node, http, Wish(host, request), node.Hosts.WishAsync(request))));
        app.MapPost("/v1/rekey", Role.Admin, (HttpRequest http) => Noted(node, http, "host rekey", node.Hosts.RekeyAsync()));
        app.MapPost("/v1/hosts/{host}/confirm-dead", Role.Admin, (string host, ConfirmDeadRequest request, HttpRequest http) =>
            AtLeaderAsync(node, http, () => Noted(node, http, $"host confirm-dead '{host}'", node.Hosts.ConfirmDeadAsync(host, request))));
    }

    static string Wish(string host, HostWishesRequest request) => request.Maintenance is { } on
        ? $"host maintenance '{host}' {(on ? "on" : "off")}" : $"host prefer '{host}' {request.Preference}";

    /// <summary>Only what was done is told.</summary>
    internal static async Task<T> Noted<T>(INodeService node, HttpRequest http, string what, Task<T> doing)
    {
        Audit.Describe(http.HttpContext, what);
        var done = await doing;
        Operators.Note(node.History, http, what);
        return done;
    }

    /// <param name="answer">How the result is answered, when not with 200.</param>
    internal static async Task<IResult> AtLeaderAsync<T>(
        INodeService node, HttpRequest http, Func<Task<T>> act, Func<T, IResult>? answer = null, string? volumeActiveHere = null)
    {
        if (await node.RedirectToLeaderAsync(volumeActiveHere) is { } leader)
        {
            return await RedirectToAsync(leader, http);
        }
        try
        {
            return await HereAsync();
        }
        catch (Refusal refusal) when (refusal.Code == RefusalCode.NotLeader)
        {
            // Nothing was written: the role went to another host between the question and the answer. It answers instead.
            if (await node.RedirectToLeaderAsync() is not { } next)
            {
                throw;
            }
            // The new SPM refuses to extend a volume that is active here, unless this host requests it.
            return volumeActiveHere is not null && await node.RedirectToLeaderAsync(volumeActiveHere) is null
                ? await HereAsync() : await RedirectToAsync(next, http);
        }

        async Task<IResult> HereAsync()
        {
            var result = await act();
            return answer is null ? Results.Ok(result) : answer(result);
        }
    }

    /// <summary>What is small is kept, so that it can be passed on when it has been read here.</summary>
    static Task RememberAsync(IForwarder forwarder, HttpContext context, RequestDelegate next)
    {
        context.Features.Set(forwarder);
        if (!IsUpload(context.Request))
        {
            context.Request.EnableBuffering((int)LargestRequestBytes);
        }
        return next(context);
    }

    static async Task<IResult> RedirectToAsync(string url, HttpRequest http)
    {
        if (http.HttpContext.Features.Get<IForwarder>() is { } forwarder && http.HttpContext.Connection.ClientCertificate is null && Access.CallerOf(http.HttpContext) is { } caller)
        {
            await forwarder.LookForAsync(url, caller);
        }
        return ForwarderOf(url, http) is { } passing
            ? passing : Results.Redirect(Asked(url, http).TrimEnd('/') + RequestTarget.Of(http), permanent: false, preserveMethod: true);
    }

    /// <summary>Whoever asked under encryption goes on so. Hosts know by themselves how to ask one another.</summary>
    static string Asked(string url, HttpRequest http) => http.IsHttps && http.HttpContext.Connection.ClientCertificate is null && Uri.TryCreate(url, UriKind.Absolute, out var there)
        ? new UriBuilder(there) { Scheme = Uri.UriSchemeHttps }.Uri.ToString() : url;

    /// <summary>People are known on the host that they ask; hosts are known everywhere, and go there themselves.</summary>
    static Forwarded? ForwarderOf(string url, HttpRequest http) =>
        http.HttpContext.Features.Get<IForwarder>() is { } forwarder && http.HttpContext.Connection.ClientCertificate is null
        && Access.CallerOf(http.HttpContext) is { } caller
        // HTTP/1.0 has no status 307.
        && forwarder.Takes(url, caller, followsRedirects: !HttpProtocol.IsHttp10(http.Protocol))
            ? new Forwarded(forwarder, url, caller) : null;

    internal static bool IsUpload(HttpRequest request) =>
        HttpMethods.IsPut(request.Method) && !request.Path.StartsWithSegments("/v1/attachments");

    sealed class Forwarded(IForwarder forwarder, string url, Caller caller) : IResult
    {
        public Task ExecuteAsync(HttpContext httpContext)
        {
            Audit.Leave(httpContext);
            return forwarder.ForwardAsync(httpContext, url, caller);
        }
    }
}
