using System.Collections.Concurrent;
using System.Net.Sockets;
using OvirtSpm.Coordination;
using OvirtSpm.DataPath.Nbd;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Migrations;

/// <summary>G12, G13: the destination's end of the tunnels, and what it does with its copy of a guest afterwards.</summary>
sealed class Arrivals(MigrationHost host) : IMigrationArrivals
{
    /// <summary>The source's libvirt connects as soon as its guest has no other job, for which it waits half as long.</summary>
    static readonly TimeSpan ConnectLimit = TimeSpan.FromSeconds(60);

    static readonly TimeSpan EarlierWait = TimeSpan.FromSeconds(10), OutcomeWait = TimeSpan.FromSeconds(2);

    readonly ConcurrentDictionary<Guid, Arrival> open = [];
    readonly Lock gate = new();

    string Root => host.Folder.Root;

    public async Task<TunnelReply> ExpectAsync(int source, TunnelRequest request)
    {
        host.Disks.RefuseUnready(needsHostId: true);
        if (request.Name is null or "" || request.Name.Contains('/'))
        {
            throw Refusal.Invalid("'name' is not the name of a libvirt guest.");
        }
        if (!host.Folder.HasLibvirt)
        {
            throw Refusal.Unavailable("its libvirt is not running.");
        }
        var earlier = open.Values.Where(one => one.Note.Migration.Guest == request.Guest).Select(one => one.Settled.Task);
        await Task.WhenAll(earlier).WaitAsync(EarlierWait, host.Live.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (gate)
        {
            if (MigrationNote.FindOpen(Root, request.Guest) is not null || host.HasQemu(request))
            {
                throw Refusal.Conflict("it still has a QEMU of the guest, or an earlier migration has not ended. Try again in a moment.");
            }
            var note = new MigrationNote(request, IsSource: false, host.Domain, source) { WasDefined = host.IsDefined(request) };
            host.Live.QemuAccess.AdmitToCreate(MigrationHost.CreateSocketFolder(request.Id));
            _ = FollowAsync(open[request.Id] = new(note.Write(Root)));
        }
        return new(QemuSettings.Read(Root).HasMigrationHost);
    }

    public async Task ServeAsync(int source, Guid id, string stream, Func<Socket, CancellationToken, Task> carry)
    {
        if (stream is not (MigrationStreams.Libvirt or MigrationStreams.Memory) || open.GetValueOrDefault(id) is not { } arrival
            || arrival.Note.Peer != source || arrival.Closed.IsCancellationRequested || !arrival.Streams.TryAdd(stream, true))
        {
            throw new Refusal(RefusalCode.Denied, "no migration from that host is waiting for this stream.");
        }
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await (stream == MigrationStreams.Memory ? ConnectToQemuAsync(socket, arrival.Note.Migration) : ConnectToLibvirtAsync(socket));
            await carry(socket, arrival.Closed.Token);
        }
        catch (SocketException failed)
        {
            throw Refusal.Unavailable($"its {(stream == MigrationStreams.Memory ? "QEMU" : "libvirt")} does not answer: {failed.Message}.");
        }
        finally
        {
            // libvirt destroys a guest that has not arrived when this connection closes.
            await (stream == MigrationStreams.Libvirt ? arrival.Closed.CancelAsync() : Task.CompletedTask);
        }
    }

    public async Task<TunnelOutcome> ConcludeAsync(int source, Guid id)
    {
        host.Disks.RefuseUnready(needsHostId: false);
        if (open.GetValueOrDefault(id) is { } arrival && arrival.Note.Peer == source)
        {
            await arrival.Closed.CancelAsync();
            await arrival.Settled.Task.WaitAsync(OutcomeWait, host.Live.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        var note = MigrationNote.ReadAll(Root).Find(one => one.Migration.Id == id && one.Peer == source);
        return new(HasCopy: note is not null && host.HasQemu(note.Migration));
    }

    /// <summary>After a restart of the node, which has closed the tunnel.</summary>
    public void Resume(MigrationNote note)
    {
        var arrival = new Arrival(note);
        if (open.TryAdd(note.Migration.Id, arrival))
        {
            arrival.Closed.Cancel();
            _ = FollowAsync(arrival);
        }
    }

    static async Task ConnectToLibvirtAsync(Socket socket)
    {
        const string Modular = "/run/libvirt/virtqemud-sock";
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(File.Exists(Modular) ? Modular : "/run/libvirt/libvirt-sock"));
    }

    /// <summary>All guests run as one user, so another one could have connected to the socket, or have replaced it.</summary>
    async Task ConnectToQemuAsync(Socket socket, TunnelRequest migration)
    {
        var path = MigrationHost.SocketOf(migration.Id, MigrationStreams.Memory);
        File.SetUnixFileMode(Path.GetDirectoryName(path)!, PrivateFile.Mode | UnixFileMode.UserExecute);
        var isUsed = GuestSocket.HasClients(path);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(path));
        // As in G11, a node in a container cannot identify the process.
        var listener = NbdPeer.ProcessOf(socket);
        if (isUsed || listener != 0 && listener != LibvirtFiles.PidOf(Root, migration.Name))
        {
            throw new Refusal(RefusalCode.Denied, "another process has used the socket for the guest's memory.");
        }
    }

    async Task FollowAsync(Arrival arrival)
    {
        try
        {
            var lost = host.AwaitLossAsync(await host.UrlOfPeerAsync(arrival.Note), arrival.Closed.Token);
            await Task.WhenAny(lost, Pause.ForAsync(ConnectLimit, host.Live.Clock, arrival.Closed.Token));
            await (arrival.Streams.IsEmpty ? Task.CompletedTask : lost);
        }
        finally
        {
            await arrival.Closed.CancelAsync();
            await host.SettleAsync(arrival.Note, () => TrySettleAsync(arrival));
            open.TryRemove(arrival.Note.Migration.Id, out _);
            arrival.Settled.SetResult();
        }
    }

    async Task<bool> TrySettleAsync(Arrival arrival)
    {
        var migration = arrival.Note.Migration;
        if (!host.HasQemu(migration))
        {
            if (arrival.Note is { WasKilled: true, WasDefined: false } && host.IsDefined(migration))
            {
                await host.Live.Libvirt.UndefineAsync(migration.Guest);
            }
            Change(arrival.Note with { IsSettled = true });
            return true;
        }
        var state = await host.Libvirt(migration.Guest).LookAsync();
        var (uses, hasSilence) = await host.UsesAsync(migration.Guest);
        if (uses.Exists(use => use.IsLost))
        {
            Change(arrival.Note with { WasKilled = true });
            host.Kill(migration, "the guest has stayed on its source");
            return false;
        }
        if (state is not (CopyState.Running or CopyState.Paused) || hasSilence || !uses.TrueForAll(use => use.Writes))
        {
            return false;
        }
        if (state == CopyState.Paused && migration.Runs)
        {
            await host.Libvirt(migration.Guest).TryResumeAfterEarlyErrorAsync();
        }
        if (migration.Autostart && host.IsDefined(migration))
        {
            await host.Live.Libvirt.SetAutostartAsync(migration.Guest, isOn: true);
        }
        Change(arrival.Note with { IsSettled = true });
        return true;

        void Change(MigrationNote next) => arrival.Note = next == arrival.Note ? next : next.Write(Root);
    }

    sealed class Arrival(MigrationNote note)
    {
        public MigrationNote Note { get; set; } = note;

        public ConcurrentDictionary<string, bool> Streams { get; } = [];

        /// <summary>Never disposed: it has no timer, and a late request may cancel it.</summary>
        public CancellationTokenSource Closed { get; } = new();

        public TaskCompletionSource Settled { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
