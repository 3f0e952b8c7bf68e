using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace OvirtSpm.Api.Http;

/// <summary>Admits a request if the caller has the role that its route requires.</summary>
/// <param name="members">The pool's hosts and their keys; null without mutual TLS.</param>
/// <param name="auth">Authenticates remote users; null where no tokens are known.</param>
sealed class Access(ICallers callers, IMembers? members = null, IRemoteAuth? auth = null)
{
    /// <summary>Identifies the user of a forwarded request. It is trusted only from the pool's hosts and from the gateway.</summary>
    public const string CallerHeader = "Spm-Caller";

    /// <summary>Names the user for whom a node sends a request on its own host. Only an admin's is used, so it grants nothing.</summary>
    public const string OnBehalfHeader = "Spm-On-Behalf-Of";

    /// <summary>Shows the setting <c>restartGuests</c> in the reply of <c>/healthz</c>, for a host that is not yet a member.</summary>
    public const string RestartsHeader = "Spm-Restart-Guests";

    /// <summary>The transport of the client of a relayed request. It is trusted only from the gateway.</summary>
    public const string TransportHeader = "Spm-Transport";

    static readonly TimeSpan RecheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Sets up the peer lookup for a connection. It runs only when a route needs it, and its result is cached for the connection.
    /// </summary>
    public ConnectionDelegate Remember(ConnectionDelegate next) => connection =>
    {
        if (connection.Features.Get<IConnectionSocketFeature>() is { Socket: var socket })
        {
            connection.Features.Set(new Peer(socket, callers));
        }
        return next(connection);
    };

    /// <summary>
    /// Marks connections on the gateway's socket. A request there has the role of the relayed caller, not that of the gateway's user.
    /// </summary>
    public ConnectionDelegate RememberGateway(ConnectionDelegate next) => connection =>
    {
        if (connection.Features.Get<IConnectionSocketFeature>() is { Socket: var socket })
        {
            connection.Features.Set(new Gateway(new Peer(socket, callers)));
        }
        return next(connection);
    };

    public Task CheckAsync(HttpContext context, RequestDelegate next)
    {
        if (context.GetEndpoint() is not RouteEndpoint route)
        {
            return next(context);
        }
        return route.Metadata.GetMetadata<RequiredRole>()?.Least switch
        {
            Role.None => next(context),
            { } least when context.Connection.ClientCertificate is not null => CheckMemberAsync(least, context, next),
            { } least when auth is not null && TokenOf(context.Request) is { } bearer => CheckTokenAsync(bearer, least, context, next),
            { } least when context.Features.Get<Gateway>() is { } gateway => CheckGatewayAsync(gateway, least, context, next),
            // Metrics are scraped every few seconds and are open to all local users, so skip the user lookup.
            Role.Metrics when context.Features.Get<Peer>() is { IsElsewhere: false } => next(context),
            { } least when context.Features.Get<Peer>() is { } peer =>
                peer.Known is { } known && known.Role >= least && !context.Request.Headers.ContainsKey(OnBehalfHeader)
                    ? next(context) : CheckPeerAsync(peer, least, context, next),
            _ => Denial.WriteAsync(context, StatusCodes.Status403Forbidden, "access denied: this route has no required role defined."),
        };
    }

    /// <summary>Checks a request that may need a higher role than its route does.</summary>
    /// <exception cref="Refusal">The caller lacks the role.</exception>
    public static T Require<T>(HttpContext context, Role least, T request) => CallerOf(context) is var caller && caller?.Role >= least
        ? request : throw new Refusal(RefusalCode.Denied, Lacks(caller ?? new Caller(Role.None, "somebody"), least));

    public static bool IsFromGateway(HttpContext context) => context.Features.Get<Gateway>() is not null;

    /// <returns><c>socket</c>, <c>http</c> or <c>https</c>.</returns>
    public static string TransportOf(HttpContext context)
    {
        if (context.Request.IsHttps || context.Connection.RemoteIpAddress is not null)
        {
            return context.Request.IsHttps ? "https" : "http";
        }
        return IsFromGateway(context) && $"{context.Request.Headers[TransportHeader]}" is ("http" or "https") and var relayed
            ? relayed : "socket";
    }

    /// <returns>The caller of an admitted request; null if the route did not need to identify it.</returns>
    public static Caller? CallerOf(HttpContext context) => context.Features.Get<Caller>() ?? context.Features.Get<Peer>()?.Known;

    /// <summary>
    /// Checks the host's key on every request, so that a host that was declared dead cannot keep using an open connection.
    /// </summary>
    async Task CheckMemberAsync(Role least, HttpContext context, RequestDelegate next)
    {
        if (members is null || await members.FindAsync(context.Connection.ClientCertificate!) is not { } host)
        {
            await Denial.WriteAsync(context, StatusCodes.Status401Unauthorized,
                "the presented key does not belong to any host of this pool.");
            return;
        }
        var named = context.Request.Headers[CallerHeader];
        var caller = named.Count == 0 ? new Caller(Role.Member, $"host id {host}")
            // A role that this release does not know grants no access.
            : Caller.Of(named.ToString()) is { } user ? user with { Who = $"{user.Who}, through host id {host}" }
            : new Caller(Role.None, $"an unidentified client, through host id {host},");
        await AdmitAsync(caller, least, context, next);
    }

    /// <summary>
    /// The gateway passes TLS connections through from other machines, so the caller header is trusted only on a plain connection.
    /// </summary>
    static async Task CheckGatewayAsync(Gateway gateway, Role least, HttpContext context, RequestDelegate next) =>
        await (!context.Request.IsHttps && await gateway.Process.FindAsync() is { Role: Role.Admin }
            && Caller.Of(context.Request.Headers[CallerHeader].ToString()) is { } caller
            ? AdmitAsync(caller, least, context, next)
            : Denial.WriteAsync(context, StatusCodes.Status401Unauthorized, "this request needs a token or the key of a host."));

    /// <remarks>Other credentials are ignored: they may be intended for a proxy in front of the node.</remarks>
    public static string? TokenOf(HttpRequest request) =>
        (request.Headers.Authorization.ToString() is var header && header.StartsWith("Bearer ", StringComparison.OrdinalIgnoreCase) ? header[7..].Trim() : PageCookie.TokenOf(request)) is { } token
        && token.StartsWith(AccessToken.Kind + ".", StringComparison.Ordinal) ? token : null;

    async Task CheckTokenAsync(string bearer, Role least, HttpContext context, RequestDelegate next)
    {
        if (!context.Request.IsHttps && context.Features.Get<Peer>() is { IsElsewhere: true })
        {
            await Denial.WriteAsync(context, StatusCodes.Status401Unauthorized,
                "this token was sent unencrypted and may be compromised. Revoke it with 'spm access remove', "
                + "and use a new one over https.");
            return;
        }
        if (AccessToken.Parse(bearer) is not { } token || await auth!.FindAsync(token) is not { } caller)
        {
            PageCookie.Forget(context);
            await Denial.WriteAsync(context, StatusCodes.Status401Unauthorized,
                "this token is not valid: it was revoked, has expired, or belongs to another pool. "
                + "'spm access list' on a host of the pool shows who has access.");
            return;
        }
        using var ended = new CancellationTokenSource();
        var watching = AbortWithTokenAsync(token, context, ended.Token);
        try
        {
            await AdmitAsync(caller, least, context, next);
        }
        finally
        {
            await ended.CancelAsync();
            await watching;
        }
    }

    /// <summary>
    /// Aborts an open request when its token is revoked or expires. Only this process can: it does not pass the token on.
    /// </summary>
    async Task AbortWithTokenAsync(AccessToken token, HttpContext context, CancellationToken ended)
    {
        do
        {
            await Task.Delay(RecheckInterval, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (!ended.IsCancellationRequested && await auth!.FindAsync(token) is not null);
        if (!ended.IsCancellationRequested)
        {
            context.Abort();
        }
    }

    static Task AdmitAsync(Caller caller, Role least, HttpContext context, RequestDelegate next)
    {
        context.Features.Set(caller);
        return caller.Role >= least ? next(context) : RefuseAsync(caller, least, context);
    }

    static async Task CheckPeerAsync(Peer peer, Role least, HttpContext context, RequestDelegate next)
    {
        var caller = await peer.FindAsync();
        if (caller is { Role: Role.Admin, IsAnonymous: false } && Caller.Of($"{context.Request.Headers[OnBehalfHeader]}") is { } user)
        {
            // An anonymous user stays anonymous, and is therefore not forwarded with this host's key.
            await AdmitAsync(user == Caller.Anonymous ? Caller.Anonymous : user, least, context, next);
            return;
        }
        if (caller?.Role >= least)
        {
            await next(context);
            return;
        }
        await RefuseAsync(caller, least, context);
    }

    static Task RefuseAsync(Caller? caller, Role least, HttpContext context) => caller switch
    {
        null => Denial.WriteAsync(
            context, StatusCodes.Status401Unauthorized,
            "this node cannot identify the local user, for example because the connection was forwarded. "
            + "Run the command as root without --url, or start the node with --loopback open."),
        { Role: Role.None, HasToken: false } when context.Features.Get<Peer>() is { IsElsewhere: true } => Denial.WriteAsync(
            context, StatusCodes.Status401Unauthorized,
            $"{caller.Who} may not access this node without a token. Create one with 'spm access add' on a host of the pool; "
            + "pass it in SPM_TOKEN, or over https as 'Authorization: Bearer'."),
        { Role: Role.None or Role.Metrics, HasToken: false } => Denial.WriteAsync(
            context, StatusCodes.Status401Unauthorized,
            $"{caller.Who} may not access this node. Run the command on the node's host without --url, "
            + "as root or as a member of the node's --admin-group."),
        _ => Denial.WriteAsync(context, StatusCodes.Status403Forbidden, Lacks(caller, least)),
    };

    static string Lacks(Caller caller, Role least) =>
        $"{caller.Who} has the role {Word(caller.Role)}, but this request requires {Word(least)}. "
        + $"{(caller.HasToken ? "Use another token." : "Run the command as root.")}";

    static string Word(Role role) => role.ToString().ToLowerInvariant();

    sealed record Gateway(Peer Process);

    sealed class Peer(Socket socket, ICallers callers)
    {
        public Caller? Known { get; private set; }

        public bool IsElsewhere { get; } = Locality.IsElsewhere(socket);

        public async ValueTask<Caller?> FindAsync() => Known ??= await callers.FindAsync(socket);
    }
}
