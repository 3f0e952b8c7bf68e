using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tests;

namespace OvirtSpm.SpmNode.Tests.Surface;

public sealed class RouteRoleTests
{
    const string Expected = """
        None GET /healthz
        None GET /openapi.json
        None GET /v1/authority
        None GET /
        None GET /page/{file}
        None DELETE /v1/session
        Metrics GET /metrics
        Viewer GET /v1/status
        Viewer GET /v1/health
        Viewer GET /v1/hosts
        Viewer GET /v1/volumes
        Viewer GET /v1/volumes/{volume}
        Viewer GET /v1/volumes/{volume}/check
        Viewer GET /v1/volumes/{volume}/measure
        Viewer GET /v1/guests
        Viewer GET /v1/attachments/{disk}
        Viewer GET /v1/guard
        Viewer GET /v1/domain
        Viewer GET /v1/leases
        Viewer GET /v1/leases/held
        Viewer GET /v1/tasks
        Viewer GET /v1/tasks/{task}
        Viewer GET /v1/events
        Viewer GET /v1/live
        Operator GET /v1/live/fresh
        Viewer GET /v1/live/size
        Viewer POST /v1/session
        Viewer GET /v1/volumes/{volume}/snapshots
        Viewer GET /v1/guest-tasks
        Viewer GET /v1/guest-tasks/{task}
        Viewer GET /v1/disks
        Viewer GET /v1/disks/{disk}
        Viewer GET /v1/disks/{disk}/definitions
        Viewer GET /v1/disk-tasks
        Viewer GET /v1/disk-tasks/{task}
        Operator DELETE /v1/disk-tasks/{task}
        Operator POST /v1/disks
        Operator POST /v1/disks/{disk}/clones
        Operator POST /v1/disks/{disk}/resize
        Operator POST /v1/disks/{disk}/snapshots
        Operator POST /v1/disks/{disk}/revert
        Operator POST /v1/disks/{disk}/compact
        Operator POST /v1/disks/{disk}/protection
        Operator DELETE /v1/disks/{disk}
        Operator DELETE /v1/disks/{disk}/protection
        Operator DELETE /v1/disks/{disk}/snapshots/{snapshot}
        Operator DELETE /v1/leases/{name}
        Admin POST /v1/disks/{disk}/move
        Admin POST /v1/drains/domain
        Admin POST /v1/drains/device
        Admin POST /v1/hosts/{host}/evacuation
        Admin POST /v1/hosts/{host}/return
        Mover POST /v1/departures
        Mover GET /v1/transfers/{transfer}
        Mover GET /v1/transfers/{transfer}/volumes/{volume}/content
        Mover POST /v1/transfers/{transfer}/volumes/{volume}/content
        Mover POST /v1/transfers/{transfer}/memory
        Mover POST /v1/transfers/{transfer}/finish
        Mover DELETE /v1/tasks/{task}
        Operator DELETE /v1/attempts/{attempt}
        Operator POST /v1/volumes
        Operator POST /v1/volumes/{volume}/extend
        Operator POST /v1/volumes/{volume}/refresh
        Operator POST /v1/volumes/{volume}/changes
        Operator DELETE /v1/volumes/{volume}
        Operator POST /v1/volumes/{volume}/activate
        Operator POST /v1/volumes/{volume}/deactivate
        Operator POST /v1/guests
        Operator DELETE /v1/guests/{name}
        Operator PUT /v1/attachments/{disk}
        Operator DELETE /v1/attachments/{disk}
        Operator POST /v1/libvirt/hook
        Operator POST /v1/uploads
        Operator POST /v1/volumes/{volume}/downloads
        Operator DELETE /v1/transfers/{transfer}
        Operator GET /v1/transfers/{transfer}/extents
        Operator GET /v1/transfers/{transfer}/content
        Operator HEAD /v1/transfers/{transfer}/content
        Operator PUT /v1/transfers/{transfer}/content
        Operator PATCH /v1/transfers/{transfer}/content
        Operator POST /v1/transfers/{transfer}/channels
        Operator POST /v1/channels/{channel}/content
        Operator POST /v1/channels/{channel}/finish
        Operator DELETE /v1/channels/{channel}
        Operator POST /v1/guest-tasks
        Viewer GET /v1/backup-runs
        Operator POST /v1/backup-runs
        Operator POST /v1/backup-runs/begin
        Operator GET /v1/backup-locations
        Operator POST /v1/backup-locations
        Viewer GET /v1/backups
        Operator POST /v1/backups
        Operator DELETE /v1/guest-tasks/{task}
        Operator GET /v1/guest-tasks/{task}/nbd
        Operator POST /v1/guest-tasks/{task}/finish
        Operator POST /v1/guest-tasks/{task}/advance
        Operator POST /v1/volumes/{volume}/migrate-prepare
        Operator POST /v1/leases
        Operator POST /v1/templates/{template}/fetch
        Operator DELETE /v1/templates/{template}
        Operator POST /v1/access
        Operator DELETE /v1/access/{name}
        Operator POST /v1/arrivals
        Operator POST /v1/replicas
        Operator GET /v1/journal
        Operator GET /v1/garbage
        Operator GET /v1/domain/check
        Member POST /v1/handover
        Member POST /v1/handover/notice
        Member GET /v1/handover/reach
        Member POST /v1/events
        Member GET /v1/authority/key
        Operator POST /v1/requests
        Member POST /v1/transfers/{transfer}/delegation
        Member POST /v1/live-steps
        Member POST /v1/peer-steps
        Admin POST /v1/hosts/{host}/wishes
        Admin POST /v1/hosts/{host}/confirm-dead
        Operator POST /v1/hosts/{host}/fence
        Admin DELETE /v1/hosts/{host}
        Admin POST /v1/devices
        Admin POST /v1/domain/trim
        Admin POST /v1/devices/resize
        Admin POST /v1/devices/drain
        Admin POST /v1/devices/remove
        Member POST /v1/devices/view
        Admin POST /v1/space
        Admin POST /v1/guard
        Admin POST /v1/garbage/collect
        Admin POST /v1/templates
        Admin POST /v1/leases/index
        Admin GET /v1/access
        Admin POST /v1/authority/renew
        Admin POST /v1/rekey
        Admin POST /v1/libvirt/disks
        Admin POST /v1/libvirt/removals
        Admin POST /v1/libvirt/imports
        Admin POST /v1/libvirt/moves
        Admin POST /v1/libvirt/paths
        Viewer GET /v1/definitions
        Member POST /v1/guest-volumes
        Admin PUT /v1/definitions/{guest}
        Admin DELETE /v1/definitions/{guest}
        Viewer GET /v1/definitions/{guest}
        Viewer GET /v1/definitions/{guest}/snapshots
        Viewer GET /v1/load
        Viewer GET /v1/guest-runs
        Operator POST /v1/definitions/{guest}/start
        Operator POST /v1/definitions/{guest}/snapshots
        Operator POST /v1/definitions/{guest}/snapshot-deletion
        Admin POST /v1/definitions/{guest}/revert
        Admin POST /v1/definitions/{guest}/clones
        Admin POST /v1/definitions/{guest}/name
        Admin POST /v1/definitions/{guest}/migration
        Admin POST /v1/tunnels
        Admin GET /v1/tunnels/{tunnel}/{stream}
        Member DELETE /v1/tunnels/{tunnel}
        Admin POST /v1/definitions/{guest}/deletion
        Admin POST /v1/definitions/{guest}/restore
        Admin POST /v1/definitions/{guest}/steps
        Operator POST /v1/definitions/{guest}/stop
        Operator DELETE /v1/definitions/{guest}/memory
        Admin POST /v1/definitions/{guest}/settings
        Member POST /v1/definitions/{guest}/power-off
        Member GET /v1/definitions/{guest}/record
        Member POST /v1/definitions/{guest}/restart
        Member GET /v1/restart-room
        Member POST /v1/fit
        Admin GET /v1/running-guests
        Member POST /v1/withdrawal
        Admin PUT /v1/definition-steps
        """;

    [Fact]
    public async Task Every_route_requires_the_listed_role()
    {
        var served = (await ServedRoute.AllAsync()).Select(route => $"{route.Least} {route.Method} {route.Path}");
        Assert.Equal(Expected.Split('\n').Order(), served.Order());
    }

    [Fact]
    public async Task A_route_without_a_role_is_refused_even_to_an_admin()
    {
        var stop = TestContext.Current.CancellationToken;
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        socket.Listen();
        var callers = new ScriptedCallers { Caller = new Caller(Role.Admin, "somebody") };
        await using var app = ApiServer.Build(socket, new ScriptedNode(), settings: new(callers));
        app.MapGet("/v1/undeclared", () => "open");
        using var http = new HttpClient { BaseAddress = new Uri($"http://{socket.LocalEndPoint}") };
        await app.StartAsync(stop);
        using var response = await http.GetAsync("/v1/undeclared", stop);
        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
        Assert.Contains("no required role", await response.Content.ReadAsStringAsync(stop), StringComparison.Ordinal);
        await app.StopAsync(stop);
    }
}
