using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using OvirtSpm.Health;

namespace OvirtSpm.Api.Http;

/// <summary>
/// The HTTP server for <c>/v1</c>, <c>/metrics</c> and <c>/healthz</c>. Requests that change the pool are forwarded or redirected to the
/// SPM.
/// </summary>
static class ApiServer
{
    /// <summary>Directs a request to another host of the pool, by name or host id.</summary>
    public const string HostHeader = "Spm-Host";

    /// <param name="listener">The TCP socket, already listening; null if a gateway has the port. The caller retains ownership.</param>
    /// <param name="service">
    /// A service that starts and stops with the API. Its shutdown has no timeout, because the framework's 30 s could interrupt a handover.
    /// </param>
    public static WebApplication Build(
        Socket? listener, INodeService node, IHostedService? service = null, ApiServerOptions? settings = null)
    {
        settings ??= new ApiServerOptions();
        var access = new Access(settings.Callers, settings.Members, settings.RemoteAuth);
        // The other builders read appsettings.json from the working directory and watch every directory below it. For a service started in
        // /, that includes all mounts (measured: 5 s to the first response instead of 0.7 s).
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel =>
        {
            foreach (var socket in new[] { listener, settings.Local, settings.Gateway }.OfType<Socket>())
            {
                kestrel.ListenHandle((ulong)socket.Handle, connections =>
                {
                    connections.Use(ApiErrors.NoteDefects);
                    if (socket == listener)
                    {
                        connections.Use(new ConnectionLimit(ConnectionLimit.OfThisProcess(), settings.Audit).Guard);
                    }
                    connections.Use(socket == settings.Gateway ? access.RememberGateway : access.Remember);
                    if (socket != settings.Local && settings.Members is { } members)
                    {
                        TlsListener.Open(connections, members, settings.RemoteAuth);
                    }
                });
            }
            kestrel.Limits.MaxRequestBodySize = BodyLimit.JsonBytes;
        });
        if (service is not null)
        {
            builder.Services.AddSingleton(service).Configure<HostOptions>(host => host.ShutdownTimeout = Timeout.InfiniteTimeSpan);
        }
        builder.Services.AddSingleton<IMemoryPoolFactory<byte>, ConnectionBuffers>();
        builder.Services.AddRouting();
        builder.Services.Configure<JsonOptions>(options =>
        {
            options.SerializerOptions.DefaultIgnoreCondition = WireJson.Options.DefaultIgnoreCondition;
            // Clients may write JSON fields in any order, so the type discriminator may come last.
            options.SerializerOptions.AllowOutOfOrderMetadataProperties = true;
            foreach (var converter in WireJson.Options.Converters)
            {
                options.SerializerOptions.Converters.Add(converter);
            }
        });
        var app = builder.Build();
        if (settings.OwnPath.Length > 0)
        {
            app.Use((context, next) => DomainPath.StripAsync(settings.OwnPath, context, next));
        }
        if (settings.Audit is { } audit)
        {
            app.Use(new Audit(audit, node.History, TimeProvider.System).WatchAsync);
        }
        app.Use(ApiErrors.HandleAsync);
        app.Use(new CrossSiteGuard(settings.Names).CheckAsync);
        app.UseRouting();
        app.Use(access.CheckAsync);
        app.Use(RouteNames.DecodeAsync);
        app.Use(new RequestCheck(app.Services.GetRequiredService<IOptions<JsonOptions>>().Value.SerializerOptions).RunAsync);
        if (settings.Forwarder is { } forwarder)
        {
            app.Use((context, next) => EnableForwardingAsync(forwarder, context, next));
        }
        app.Use((context, next) => JoinWait.RunAsync(node, TimeProvider.System, context, next));
        app.Use((context, next) => ChooseHostAsync(node, context, next));
        app.Use((context, next) => ShortPrefixGuard.CheckAsync(node, context, next));
        MapReading(app, node, hasGateway: settings.Gateway is not null);
        HealthRoutes.Map(app, node, settings);
        var (saved, attempts) = (new SavedMemoryGuard(node, settings.Disks), new AttemptGate(node));
        PoolEndpoints.Map(app, node, saved, attempts);
        MapLocal(app, node, saved);
        MapHosts(app, node);
        AccessRoutes.Map(app, node, settings.RemoteAuth);
        DiskRoutes.Map(app, node, settings.Disks);
        TaskRoutes.Map(app, node, attempts);
        GuestTaskRoutes.Map(app, node);
        AttachmentRoutes.Map(app, node, settings.Guests, saved);
        DefinitionRoutes.Map(app, node, settings.Guests);
        GuestControlRoutes.Map(app, node, settings.Guests);
        RestartRoutes.Map(app, node);
        MigrationRoutes.Map(app, node, settings.Members);
        TransferRoutes.Map(app, node, settings.Memory, saved, attempts);
        MoveRoutes.Map(app, node, settings);
        ChannelRoutes.Map(app, node, settings.Channels);
        ApiDocument.Map(app);
        PageRoutes.Map(app, node, settings);
        return app;
    }

    /// <summary>Forwards or redirects an authenticated user's request to the host named in <see cref="HostHeader"/>.</summary>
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

    static void MapReading(WebApplication app, INodeService node, bool hasGateway)
    {
        static bool IsFromHost(HttpRequest http) => Access.CallerOf(http.HttpContext)?.Role == Role.Member;
        app.MapGet("/v1/status", Role.Viewer, async (HttpRequest http) =>
        {
            var status = await node.ReadStatusAsync();
            status = status with { PassesOn = status.LeaderUrl is { Length: > 0 } leader && ForwarderOf(leader, http) is not null };
            // The node of a local domain has no TLS of its own, but a gateway requires it.
            if (hasGateway && LocalDomain.Is(status.Kind))
            {
                status = status with { RequiresTls = true, LeaderRequiresTls = true };
            }
            return IsFromHost(http) ? status : status.ForUser();
        });
        app.MapGet("/v1/hosts", Role.Viewer, async (HttpRequest http) =>
        {
            var members = await node.HostsAsync();
            var pool = new PoolState(new(node.Status(), [], [], []), members, new Dictionary<int, HostAnswer>(), default);
            IReadOnlyList<HostReply> hosts = [.. members.Select(host => host with { Verdict = HostVerdict.Of(pool, host) })];
            return IsFromHost(http) ? hosts : [.. hosts.Select(host => host.ForUser(hasGateway && host.HostId == 0))];
        });
        app.MapGet("/metrics", Role.Metrics, () => Results.Text(node.Metrics(), "text/plain; version=0.0.4; charset=utf-8"));
        app.MapGet("/healthz", Role.None, (HttpContext http) =>
        {
            if (node.RestartsGuests)
            {
                http.Response.Headers[Access.RestartsHeader] = "true";
            }
            var status = node.Status();
            return status.LeaseMarginSeconds > 0
                ? Results.Text("ok\n")
                : Results.Text("no valid host id lease\n", statusCode: StatusCodes.Status503ServiceUnavailable);
        });
    }

    static void MapLocal(WebApplication app, INodeService node, SavedMemoryGuard saved)
    {
        app.MapPost("/v1/events", Role.Member, "report events",
            (EventNotice notice, HttpContext http) => node.Take(Operators.Attributed(notice, http)));
        app.MapPost("/v1/volumes/{volume}/activate", Role.Operator, "volume activate '{volume}'",
            async (string volume, bool? readOnly, bool? exclusive) =>
            {
                if (readOnly != true)
                {
                    await saved.CheckAsync(volume);
                }
                return await node.ActivateAsync(volume, readOnly ?? false, exclusive ?? false);
            });
        app.MapPost("/v1/volumes/{volume}/deactivate", Role.Operator, "volume deactivate '{volume}'", (string volume, bool? force) =>
            node.DeactivateAsync(volume, force ?? false));
        app.MapGet("/v1/guests", Role.Viewer, node.Guests);
        app.MapPost("/v1/guests", Role.Operator, "guest watch '{name|qmp}'", (WatchGuestRequest request) => node.WatchGuestAsync(request));
        app.MapDelete("/v1/guests/{name}", Role.Operator, "guest forget '{name}'", (string name) => node.ForgetGuestAsync(name));
    }

    static void MapHosts(WebApplication app, INodeService node)
    {
        app.MapPost("/v1/handover", Role.Member, "host handover to '{to}'", (HandOverRequest request, HttpRequest http) =>
            AtLeaderAsync(
                node, http,
                () => Audited(node, http, $"host handover{(request.To is { } to ? $" to '{to}'" : "")}: {request.Why ?? "no reason given"}",
                    node.Hosts.HandOverAsync(request))));
        app.MapPost("/v1/handover/notice", Role.Member, "handover notice {stage} from host id {from}",
            (HandOverNotice notice) => node.Hosts.HandleNoticeAsync(notice));
        app.MapGet("/v1/handover/reach", Role.Member,
            async () => new SpmReachReply(await node.Hosts.CanConnectAsync(node.Status().LeaderUrl)));
        app.MapPost("/v1/hosts/{host}/wishes", Role.Admin, "host prefer '{host}'",
            async (string host, HostWishesRequest request, HttpRequest http) =>
            await node.Hosts.RedirectToHostAsync(host) is { } there ? await RedirectToAsync(there, http)
                : Results.Ok(await Audited(node, http, DescribePreferences(host, request), node.Hosts.SetPreferencesAsync(request))));
        app.MapPost("/v1/rekey", Role.Admin, "host rekey", (HttpRequest http) => Audited(node, http, node.Hosts.RekeyAsync()));
        app.MapPost("/v1/hosts/{host}/confirm-dead", Role.Admin, "host confirm-dead '{host}'",
            (string host, ConfirmDeadRequest request, HttpRequest http) =>
            AtLeaderAsync(node, http, () => Audited(node, http, node.Hosts.ConfirmDeadAsync(host, request))));
    }

    static string DescribePreferences(string host, HostWishesRequest request) => request.Maintenance is { } on
        ? $"host maintenance '{host}' {(on ? "on" : "off")}" : $"host prefer '{host}' {request.Preference}";

    /// <summary>Describes an operation for the audit log, and adds it to the event log if it succeeds.</summary>
    internal static Task<T> Audited<T>(INodeService node, HttpRequest http, string what, Task<T> doing)
    {
        Audit.Describe(http.HttpContext, what);
        return Audited(node, http, doing);
    }

    /// <summary>Adds the route's description to the event log if the operation succeeds.</summary>
    internal static async Task<T> Audited<T>(INodeService node, HttpRequest http, Task<T> doing)
    {
        var done = await doing;
        Operators.Note(node.History, http, Operators.WithGuestName(http, Audit.DescriptionOf(http.HttpContext), done));
        return done;
    }

    /// <param name="answer">Builds the response from the result; null for a plain 200.</param>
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
            // The role moved while the request was being served, and nothing was written. Pass the request to the new SPM.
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
            MoveRoutes.RequireOwn(node, http.HttpContext);
            var result = await act();
            return answer is null ? Results.Ok(result) : answer(result);
        }
    }

    static Task EnableForwardingAsync(IForwarder forwarder, HttpContext context, RequestDelegate next)
    {
        context.Features.Set(forwarder);
        return next(context);
    }

    static async Task<IResult> RedirectToAsync(string url, HttpRequest http)
    {
        if (http.HttpContext.Features.Get<IForwarder>() is { } forwarder && http.HttpContext.Connection.ClientCertificate is null && Access.CallerOf(http.HttpContext) is { } caller)
        {
            await forwarder.WaitForKeyAsync(url, caller, FollowsRedirects(http));
        }
        if (ForwarderOf(url, http) is { } passing)
        {
            return passing;
        }
        if (IsFromBrowser(http))
        {
            throw Refusal.Unavailable("another host serves this request, and does not accept it from here. Use its web UI: "
                + ShownAddress.Of(url, requiresTls: true));
        }
        return Results.Redirect(RedirectUrl(url, http).TrimEnd('/') + RequestTarget.Of(http), permanent: false, preserveMethod: true);
    }

    /// <summary>A browser must not be redirected: the other host would refuse its request as coming from another site.</summary>
    static bool IsFromBrowser(HttpRequest http) =>
        http.HttpContext.Connection.ClientCertificate is null
        && (http.Headers.Origin.Count > 0 || http.Headers["Sec-Fetch-Site"].Count > 0);

    /// <remarks>HTTP/1.0 has no status 307.</remarks>
    static bool FollowsRedirects(HttpRequest http) => !IsFromBrowser(http) && !HttpProtocol.IsHttp10(http.Protocol);

    /// <summary>Keeps an HTTPS client on HTTPS in a redirect. Hosts choose TLS themselves, regardless of the scheme.</summary>
    static string RedirectUrl(string url, HttpRequest http) =>
        http.IsHttps && http.HttpContext.Connection.ClientCertificate is null && Uri.TryCreate(url, UriKind.Absolute, out var there)
        ? new UriBuilder(there) { Scheme = Uri.UriSchemeHttps }.Uri.ToString() : url;

    /// <summary>
    /// Only users' requests are forwarded, since a user may be known on this host alone. Hosts are known everywhere and follow redirects.
    /// </summary>
    static Forwarded? ForwarderOf(string url, HttpRequest http) =>
        http.HttpContext.Features.Get<IForwarder>() is { } forwarder && http.HttpContext.Connection.ClientCertificate is null
        && Access.CallerOf(http.HttpContext) is { } caller
        && forwarder.ShouldForward(url, caller, FollowsRedirects(http))
            ? new Forwarded(forwarder, url, caller) : null;

    sealed class Forwarded(IForwarder forwarder, string url, Caller caller) : IResult
    {
        public Task ExecuteAsync(HttpContext httpContext)
        {
            Audit.Suppress(httpContext);
            return forwarder.ForwardAsync(httpContext, url, caller);
        }
    }
}
