using System.Net.Sockets;

namespace OvirtSpm.Guests.Attachments;

/// <summary>R47: ends the attachments that a manager has left behind. They would block their disks if this host died.</summary>
sealed class ExpiringAttachments(AttachmentService disks)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    readonly LiveHost host = disks.Host;
    Dictionary<Attachment, long> idleSince = [];

    /// <summary>Checks each attachment once, and then pauses. Calls must not overlap.</summary>
    public async Task SweepAsync()
    {
        Dictionary<Attachment, long> idle = [];
        foreach (var one in disks.List.All.Where(one => one is { Expiry: not null, HasEnded: false, IsLeaving: false }))
        {
            if (disks.IsInTask(one) || await host.Volumes.IsOpenAsync(one.Volume) || one.Expiry!.RunningPids().Any())
            {
                continue;
            }
            var since = idleSince.GetValueOrDefault(one, host.Clock.GetTimestamp());
            if (host.Clock.GetElapsedTime(since).TotalSeconds < one.Expiry.IdleSeconds)
            {
                idle[one] = since;
            }
            else if (HasNoListener(one.Guest))
            {
                await disks.ExpireAsync(one);
            }
        }
        idleSince = idle;
        await host.PauseAsync(Interval);
    }

    public static bool HasNoListener(string qmp)
    {
        if (!File.Exists(qmp))
        {
            return true;
        }
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { Blocking = false };
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(qmp));
            return false;
        }
        catch (SocketException failed)
        {
            return failed.SocketErrorCode == SocketError.ConnectionRefused;
        }
    }
}
