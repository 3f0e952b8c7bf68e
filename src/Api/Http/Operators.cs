using Microsoft.AspNetCore.Http;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Api.Http;

/// <summary>Records the changes that users request in the event log.</summary>
static class Operators
{
    /// <param name="what">The command and its object; null records nothing.</param>
    public static void Note(IPoolHistory history, HttpRequest http, string? what, string? volume = null)
    {
        if (what is not null)
        {
            history.Note(PoolEvent.Of(EventKind.Operator, what) with { By = CallerName(http.HttpContext), Volume = volume });
        }
    }

    /// <summary>Replaces the UUID by which a request has addressed a guest, because it means nothing once the guest is deleted.</summary>
    public static string? WithGuestName(HttpRequest http, string? what, object? reply)
    {
        var name = (reply as DefinitionReply)?.Name ?? (reply as TaskReply)?.Volume;
        return http.RouteValues["guest"] is string given && Guid.TryParse(given, out _) && name is not null
            ? what?.Replace(Name(given), Name(name), StringComparison.Ordinal) : what;
    }

    /// <returns>The caller's name, or only its address if it is anonymous.</returns>
    public static string? CallerName(HttpContext context) => Access.CallerOf(context) is { IsAnonymous: false } caller
        ? caller.HasToken && AddressOf(context) is { } address ? $"{caller.Who} at {address}" : caller.Who : AddressOf(context);

    /// <returns>Null for a client on the node's Unix socket.</returns>
    public static string? AddressOf(HttpContext context) => Access.CallerOf(context)?.From ?? OwnAddressOf(context);

    static string? OwnAddressOf(HttpContext context) => context.Connection.RemoteIpAddress is { } from ? $"{(from.IsIPv4MappedToIPv6 ? from.MapToIPv4() : from)}" : null;

    /// <summary>Describes a request for the audit log before it runs, so that failures are described too.</summary>
    public static void Announce(HttpRequest http, IPoolRequest request)
    {
        if (IsHostsExtend(http, request))
        {
            Audit.Suppress(http.HttpContext);
        }
        Audit.Describe(http.HttpContext, Describe(request), (request as ITaskRequest)?.Request);
    }

    /// <param name="reply">Supplies the full UUID if the user gave only a prefix; null for a task that has only started.</param>
    public static void Note(IPoolHistory history, HttpRequest http, IPoolRequest request, DiskNaming names, object? reply = null)
    {
        var (volume, alias) = reply switch
        {
            VolumeReply now => (now.Volume, now.Alias),
            DeleteVolumeReply gone => (gone.Volume, gone.Alias),
            ExtendVolumeReply grown => (grown.Volume, null),
            _ => (VolumeOf(request), null),
        };
        // A drain sends one request per batch. Log only the last.
        if (reply is not DrainDeviceReply { MovedBytes: > 0 } && !IsHostsExtend(http, request))
        {
            var what = IsStep(request) ? null : Describe(request, alias) ?? Audit.DescriptionOf(http.HttpContext);
            Note(history, http, what is null ? null : names.Apply(what), volume);
        }
    }

    /// <summary>Makes a user the author of the events that it reports. Only a host may report who did something.</summary>
    public static EventNotice Attributed(EventNotice notice, HttpContext http) => Access.CallerOf(http) is { MayBeHost: true } ? notice
        : new([.. notice.Events.Select(one => one with { By = CallerName(http) })]);

    /// <summary>
    /// A host's extend is not audited. A node that does not authenticate cannot tell hosts from users, and a starting node warms up with
    /// the empty UUID, which no volume has.
    /// </summary>
    static bool IsHostsExtend(HttpRequest http, IPoolRequest request) => request is ExtendVolumeRequest { HostId: not null } extend
        && (Access.CallerOf(http.HttpContext) is { Role: Role.Member } or { IsAnonymous: true } || extend.Volume == $"{Guid.Empty}");

    /// <summary>A part of a larger operation, or one that a host repeats. It has an audit line, but no event.</summary>
    static bool IsStep(IPoolRequest request) => request is LiveStep or GuestVolumeRequest or DeviceViewRequest or RefreshVolumeRequest
        or RememberRequest or FenceHostRequest { Force: false } or TrimRequest { Device: not 0 } or TrimRequest { Extent: not 0 };

    /// <param name="alias">The volume's alias, if known.</param>
    /// <returns>Null where the route's own description says it all.</returns>
    static string? Describe(IPoolRequest request, string? alias = null) => request switch
    {
        ExtendVolumeRequest asked => $"volume extend {Name(asked.Volume)} to {SizeText.Format(asked.SizeBytes)}",
        DeleteVolumeRequest asked => $"volume delete {Name(alias ?? asked.Volume)}",
        VolumeChange.Rename asked => $"volume rename {Name(asked.Volume)} to {Name(asked.Alias)}",
        VolumeChange.CreateSnapshot asked => $"snapshot create {Name(asked.Volume)} {Name(asked.Snapshot)}",
        VolumeChange.Revert asked => $"snapshot revert {Name(asked.Volume)} {Name(asked.Snapshot)}",
        VolumeChange.Pull asked => $"snapshot delete {Name(asked.Volume)} {Name(asked.Snapshot)} --pull",
        VolumeChange.DeleteSnapshot asked => $"snapshot delete {Name(asked.Volume)} {Name(asked.Snapshot)}",
        VolumeChange.Protect asked => $"disk {(asked.On ? "" : "un")}protect {Name(alias ?? asked.Volume)}",
        VolumeChange asked => $"volume {asked.OperationName()} {Name(alias ?? asked.Volume)}",
        ReplicaRequest asked => $"volume copy {Name(asked.Volume)} from {asked.From}",
        ArrivalRequest asked => $"volume move {Name(asked.Volume)} from {asked.From}",
        SpaceRequest { Takeover: { } mode } => $"domain set: takeover {mode}",
        GuardRequest { On: { } on } => $"domain guard {(on ? "on" : "off")}",
        DrainDeviceRequest asked => $"domain drain-device {Name(asked.Device)}{(asked.Cancel ? " --cancel" : "")}",
        _ => null,
    };

    static string? VolumeOf(IPoolRequest request) => request switch
    {
        CreateVolumeRequest asked => asked.Volume,
        ExtendVolumeRequest asked => asked.Volume,
        DeleteVolumeRequest asked => asked.Volume,
        VolumeChange asked => asked.Volume,
        ArrivalRequest asked => asked.Volume,
        _ => null,
    };

    static string Name(string given) => $"'{given}'";
}
