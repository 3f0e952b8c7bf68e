using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Threading.Channels;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Qmp;
using static OvirtSpm.Linux.Libvirt.LibvirtCalls;

namespace OvirtSpm.Linux.Libvirt;

/// <summary>A connection to libvirt for one domain. Every call blocks, possibly for as long as a hook of that domain runs.</summary>
/// <remarks>libvirtd serves five calls per connection at a time, so with a shared one a blocked guest would delay the others.</remarks>
/// <exception cref="QmpCommandException">libvirt refused the call.</exception>
/// <exception cref="QmpSessionException">The connection is lost.</exception>
sealed unsafe class LibvirtDomain : SafeHandle
{
    static readonly Lazy<bool> library = new(Load);
    static readonly ConcurrentDictionary<nint, LibvirtDomain> subscribed = [];

    readonly Channel<GuestEvent> events = Channel.CreateUnbounded<GuestEvent>();
    readonly List<int> callbacks = [];
    readonly nint connection;
    readonly TimeProvider clock;
    int shutdownCallback = -1;

    LibvirtDomain(nint connection, nint domain, TimeProvider clock)
        : base(0, ownsHandle: true)
    {
        (this.connection, this.clock) = (connection, clock);
        SetHandle(domain);
    }

    public static bool IsInstalled => NativeLibrary.TryLoad(Library, out _);

    public override bool IsInvalid => handle == 0;

    public ChannelReader<GuestEvent> Events => events.Reader;

    /// <returns>Null when libvirt has no such domain.</returns>
    public static LibvirtDomain? Open(Guid uuid, TimeProvider clock)
    {
        var connection = library.Value ? virConnectOpen("qemu:///system")
            : throw new QmpSessionException($"{Library} is not installed (Debian: libvirt0)");
        if (connection == 0)
        {
            throw new QmpSessionException($"cannot connect to libvirt: {LastError}");
        }
        if (virDomainLookupByUUIDString(connection, $"{uuid}") is not 0 and var domain)
        {
            return new LibvirtDomain(connection, domain, clock);
        }
        var (code, message) = (virGetLastErrorCode(), LastError);
        _ = virConnectClose(connection);
        return code == NoDomain ? null : throw new QmpSessionException($"libvirt: {message}");
    }

    public void Subscribe()
    {
        subscribed[handle] = this;
        Check(virConnectRegisterCloseCallback(connection, &OnClosed, handle, 0), "event registration");
        Register(LifecycleEvent, (delegate* unmanaged<nint, nint, int, int, nint, int>)&OnLifecycle);
        Register(ThresholdEvent, (delegate* unmanaged<nint, nint, nint, nint, ulong, ulong, nint, void>)&OnThreshold);
        Register(IoErrorEvent, (delegate* unmanaged<nint, nint, nint, nint, int, nint, nint, void>)&OnIoError);
        Register(BlockJobEvent, (delegate* unmanaged<nint, nint, nint, int, int, nint, void>)&OnBlockJob);
        Register(DeviceAddedEvent, (delegate* unmanaged<nint, nint, nint, nint, void>)&OnDevice);
        Register(DeviceRemovedEvent, (delegate* unmanaged<nint, nint, nint, nint, void>)&OnDevice);
        // libvirt's own event does not tell a reboot from a shutdown. If its access rules refuse this one, only that is missed.
        delegate* unmanaged<nint, nint, nint, long, uint, nint, nint, void> onShutdown = &OnShutdown;
        shutdownCallback = virConnectDomainQemuMonitorEventRegister(connection, handle, "SHUTDOWN", onShutdown, handle, 0, 0);
    }

    /// <summary>Reports the changes of the domain's status file as events, until the result is disposed.</summary>
    public IDisposable Follow(StatusFiles files) =>
        files.Watch(Marshal.PtrToStringUTF8(virDomainGetName(handle))!, () => events.Writer.TryWrite(new GuestEvent.DisksChanged()));

    public (int State, int Reason) State()
    {
        Check(virDomainGetState(handle, out var state, out var reason, 0), "domstate");
        return (state, reason);
    }

    public string Xml() => virDomainGetXMLDesc(handle, 0) is not 0 and var text ? Take(text) : throw Failure("dumpxml");

    /// <summary>The statistics by backing chain index. Empty while another call holds the domain's monitor.</summary>
    public Dictionary<string, (long Highest, long Threshold, long Capacity)> ImageStats()
    {
        var domains = stackalloc nint[] { handle, 0 };
        var count = Check(virDomainListGetStats(domains, BlockStats, out var records, StatsNoWait | StatsBacking), "domstats");
        Dictionary<string, (long, long, long)> images = [];
        if (count > 0)
        {
            var record = *records[0];
            long? Number(string name) =>
                virTypedParamsGetULLong(record.Parameters, record.Count, name, out var value) == 1 ? (long)value : null;
            _ = virTypedParamsGetUInt(record.Parameters, record.Count, "block.count", out var blocks);
            for (var block = 0; block < blocks; block++)
            {
                if (virTypedParamsGetUInt(record.Parameters, record.Count, $"block.{block}.backingIndex", out var index) == 1
                    && Number($"block.{block}.allocation") is { } highest)
                {
                    images[$"{index}"] = (highest, Number($"block.{block}.threshold") ?? 0, Number($"block.{block}.capacity") ?? 0);
                }
            }
        }
        virDomainStatsRecordListFree(records);
        return images;
    }

    /// <returns>The operation of the domain's job; 0 for none, and null for an incoming migration, which has no statistics.</returns>
    public int? JobOperation()
    {
        if (virDomainGetJobStats(handle, out _, out var parameters, out var count, 0) < 0)
        {
            return virGetLastErrorCode() == OperationUnsupported ? null : throw Failure("domjobinfo");
        }
        _ = virTypedParamsGetInt(parameters, count, "operation", out var operation);
        virTypedParamsFree(parameters, count);
        return operation;
    }

    /// <returns>The statistics of an outgoing migration; all zero until it copies memory.</returns>
    public (long Total, long Remaining, long Pass) MigrationStats()
    {
        Check(virDomainGetJobStats(handle, out _, out var parameters, out var count, 0), "domjobinfo");
        long Number(string name) => virTypedParamsGetULLong(parameters, count, name, out var value) == 1 ? (long)value : 0;
        var stats = (Number("memory_total"), Number("memory_remaining"), Number("memory_iteration"));
        virTypedParamsFree(parameters, count);
        return stats;
    }

    /// <summary>libvirt continues a migration from peer to peer even if this process ends.</summary>
    /// <param name="memory">Null for the address that the destination's libvirt offers.</param>
    public void Migrate(string connection, string? memory, uint flags) =>
        Check(virDomainMigrateToURI2(handle, connection, memory, null, flags, null, 0), "migrate");

    public void AbortJob() => Check(virDomainAbortJob(handle), "domjobabort");

    /// <returns>The type of the disk's block job; null for none.</returns>
    public int? BlockJob(string disk) => Check(virDomainGetBlockJobInfo(handle, disk, out var job, 0), "blockjob") == 1 ? job.Type : null;

    /// <returns>For each disk with an error, whether it is out of space.</returns>
    public Dictionary<string, bool> DiskErrors(int disks)
    {
        var errors = new DiskError[disks + 1];
        fixed (DiskError* first = errors)
        {
            return errors.Take(Check(virDomainGetDiskErrors(handle, first, (uint)errors.Length, 0), "domblkerror"))
                .ToDictionary(error => Take(error.Disk), error => error.Error == DiskNoSpace);
        }
    }

    public void SetThreshold(string image, long bytes) =>
        Check(virDomainSetBlockThreshold(handle, image, (ulong)bytes, 0), "domblkthreshold");

    public void Suspend() => Check(virDomainSuspend(handle), "suspend");

    public void Resume() => Check(virDomainResume(handle), "resume");

    public void Destroy() => Check(virDomainDestroy(handle), "destroy");

    public string MonitorCommand(string json)
    {
        Check(virDomainQemuMonitorCommand(handle, json, out var reply, 0), "qemu-monitor-command");
        return Take(reply);
    }

    /// <summary>Completes <see cref="Events"/> with an error, and returns an equivalent one to throw.</summary>
    public QmpSessionException End(string why)
    {
        events.Writer.TryComplete(new QmpSessionException(why));
        return new QmpSessionException(why);
    }

    protected override bool ReleaseHandle()
    {
        if (subscribed.TryRemove(handle, out _))
        {
            callbacks.ForEach(callback => _ = virConnectDomainEventDeregisterAny(connection, callback));
            if (shutdownCallback >= 0)
            {
                _ = virConnectDomainQemuMonitorEventDeregister(connection, shutdownCallback);
            }
            _ = virConnectUnregisterCloseCallback(connection, &OnClosed);
        }
        _ = virDomainFree(handle);
        return virConnectClose(connection) >= 0;
    }

    static string LastError => Marshal.PtrToStringUTF8(virGetLastErrorMessage()) ?? "";

    static bool Load()
    {
        if (!IsInstalled)
        {
            return false;
        }
        virSetErrorFunc(0, &OnError);
        _ = virEventRegisterDefaultImpl();
        new Thread(() =>
        {
            while (virEventRunDefaultImpl() == 0)
            {
            }
        })
        { IsBackground = true, Name = "libvirt events" }.Start();
        return true;
    }

    static string Take(nint text)
    {
        var taken = Marshal.PtrToStringUTF8(text) ?? "";
        NativeMemory.Free((void*)text);
        return taken;
    }

    void Register(int eventId, void* callback) =>
        callbacks.Add(Check(virConnectDomainEventRegisterAny(connection, handle, eventId, callback, handle, 0), "event registration"));

    int Check(int result, string call) => result >= 0 ? result : throw Failure(call);

    Exception Failure(string call)
    {
        var message = LastError;
        return virConnectIsAlive(connection) != 1 ? End($"the connection to libvirt was lost: {message}")
            : virDomainGetState(handle, out var state, out _, 0) < 0 || state == StateShutOff ? End("the domain is not running")
            : new QmpCommandException(call, "GenericError", message);
    }

    static void Raise(nint opaque, GuestEvent happened) => subscribed.GetValueOrDefault(opaque)?.events.Writer.TryWrite(happened);

    /// <summary>Without a handler, libvirt prints every error.</summary>
    [UnmanagedCallersOnly]
    static void OnError(nint data, nint error)
    {
    }

    [UnmanagedCallersOnly]
    static void OnClosed(nint connection, int reason, nint opaque) =>
        subscribed.GetValueOrDefault(opaque)?.End("libvirt closed the connection");

    [UnmanagedCallersOnly]
    static int OnLifecycle(nint connection, nint domain, int change, int detail, nint opaque)
    {
        if (change == Stopped)
        {
            subscribed.GetValueOrDefault(opaque)?.End("the domain is not running");
        }
        else if (change is Suspended or Resumed or Crashed)
        {
            Raise(opaque, change == Resumed ? new GuestEvent.Resumed() : new GuestEvent.Paused());
        }
        return 0;
    }

    /// <summary>A second event, which the guest has not caused, follows when libvirt terminates QEMU.</summary>
    [UnmanagedCallersOnly]
    static void OnShutdown(nint connection, nint domain, nint name, long seconds, uint microseconds, nint details, nint opaque)
    {
        using var data = JsonDocument.Parse(Marshal.PtrToStringUTF8(details) ?? "{}");
        if (data.RootElement.TryGetProperty("reason", out var reason) && $"{reason}".StartsWith("guest-", StringComparison.Ordinal))
        {
            Raise(opaque, new GuestEvent.ShutDown($"{reason}"));
        }
    }

    [UnmanagedCallersOnly]
    static void OnThreshold(nint connection, nint domain, nint disk, nint path, ulong threshold, ulong excess, nint opaque)
    {
        if (subscribed.GetValueOrDefault(opaque) is { } self)
        {
            Raise(opaque, new GuestEvent.ThresholdPassed(
                Marshal.PtrToStringUTF8(disk) ?? "", (long)threshold, (long)excess, self.clock.GetTimestamp()));
        }
    }

    [UnmanagedCallersOnly]
    static void OnIoError(nint connection, nint domain, nint path, nint alias, int action, nint reason, nint opaque)
    {
        if (action == IoErrorPauses && subscribed.GetValueOrDefault(opaque) is { } self)
        {
            Raise(opaque, new GuestEvent.IoError(
                Marshal.PtrToStringUTF8(alias) ?? "", Marshal.PtrToStringUTF8(reason) == "enospc", self.clock.GetTimestamp()));
        }
    }

    [UnmanagedCallersOnly]
    static void OnBlockJob(nint connection, nint domain, nint disk, int type, int status, nint opaque) =>
        Raise(opaque, new GuestEvent.DisksChanged());

    [UnmanagedCallersOnly]
    static void OnDevice(nint connection, nint domain, nint alias, nint opaque) => Raise(opaque, new GuestEvent.DisksChanged());
}
