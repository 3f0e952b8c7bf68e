using System.CommandLine;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Systemd;
using OvirtSpm.Api.Http;
using OvirtSpm.SpmNode.Gateway;
using OvirtSpm.SpmNode.Settings;

namespace OvirtSpm.SpmNode.Composition;

/// <summary><c>spm gateway</c>: the one API port of a host with several domains. It never opens storage, so it cannot hang.</summary>
static class GatewayHost
{
    public static Command Create()
    {
        var command = new Command("gateway", "Run the gateway, which serves all domains of this host on one port.");
        command.Add(NodeSettings.LogLevel);
        command.SetAction((parsed, stop) => RunAsync(parsed.GetValue(NodeSettings.LogLevel), stop).NoteDefects("the gateway"));
        return command;
    }

    static async Task RunAsync(string? logLevel, CancellationToken stop)
    {
        using var nodes = new NodeLinks();
        var (home, log) = (nodes.Domains.Home, NodeLog.Open(logLevel ?? nodes.Domains.Home.Options.LogLevel));
        var url = home.SharedAddress?.Url
            ?? throw Refusal.Conflict(home.Problem ?? "this host has one domain, and needs no gateway. 'spm domain attach' adds another.");
        using var listener = NodeHost.Listen(home.Options.Listen);
        var access = new HomeAccess(nodes, home, () => ThisHost.CertificateNames(home.Options.Name!, url), log);
        access.Load();
        await using var app = Build(listener, home.Options, url, nodes, access);
        await app.StartAsync(stop);
        log.Info($"gateway of {string.Join(", ", nodes.Domains.All.Select(domain => domain.Name))} at {listener.LocalEndPoint}");
        new ServiceStatus(new SystemdNotifier(), log).Ready();
        _ = access.RunAsync(app.Lifetime.ApplicationStopping);
        await app.WaitForShutdownAsync(stop);
    }

    static WebApplication Build(Socket listener, NodeOptions options, string url, NodeLinks nodes, HomeAccess tokens)
    {
        var callers = new LocalCallers(isOpen: false, options.Loopback == "open", hasGroup: false, ThisHost.BootClock);
        var (access, audit) = (new Access(callers, auth: tokens), NodeLog.OpenAudit());
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel =>
        {
            kestrel.ListenHandle((ulong)listener.Handle, connections =>
            {
                connections.Use(ApiErrors.NoteDefects);
                connections.Use(new ConnectionLimit(ConnectionLimit.OfThisProcess(), audit).Guard).Use(access.Remember);
                TlsListener.Open(connections, members: null, tokens, new Passthrough(nodes).Divert);
            });
            kestrel.Limits.MaxRequestBodySize = BodyLimit.JsonBytes;
        });
        // Shut down quickly: other hosts keep their connections open indefinitely, and retry an interrupted request.
        builder.Services.AddSingleton<IMemoryPoolFactory<byte>, ConnectionBuffers>();
        builder.Services.AddRouting().Configure<HostOptions>(host => host.ShutdownTimeout = TimeSpan.FromSeconds(1));
        var app = builder.Build();
        app.Use(new Audit(audit, history: null, TimeProvider.System).WatchAsync);
        app.Use(ApiErrors.HandleAsync);
        app.Use(new CrossSiteGuard([options.Name!, new Uri(url).Host, .. ThisHost.Names()]).CheckAsync);
        app.UseRouting();
        app.Use(access.CheckAsync);
        GatewayRoutes.Map(app, nodes, tokens);
        return app;
    }
}
