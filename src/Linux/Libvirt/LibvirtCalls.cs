using System.Runtime.InteropServices;

namespace OvirtSpm.Linux.Libvirt;

/// <summary>The libvirt imports and constants. Source: the public headers of libvirt, whose ABI is stable.</summary>
static unsafe partial class LibvirtCalls
{
    public const string Library = "libvirt.so.0";

    public const int LifecycleEvent = 0, DeviceRemovedEvent = 15, BlockJobEvent = 16, DeviceAddedEvent = 19, ThresholdEvent = 24;
    public const int IoErrorEvent = 6, IoErrorPauses = 1;
    public const int Suspended = 3, Resumed = 4, Stopped = 5, Crashed = 8;
    public const int StateRunning = 1, StatePaused = 3, StateShutOff = 5, StateCrashed = 6;
    public const int PausedUnknown = 0, PausedByUser = 1, PausedByWatchdog = 6, PausedByPanic = 10, PausedByApiError = 14;
    public const int PausedForMigration = 2, PausedOnError = 5, PausedStartingUp = 11, PausedPostCopy = 12, PausedPostCopyFailed = 13;
    public const int NoDomain = 42, OperationUnsupported = 84;
    public const int DiskNoSpace = 2, PullJob = 1, CommitJob = 3, MigrationOut = 5;
    public const uint MigrateLive = 1, MigratePeerToPeer = 1 << 1, MigratePersistent = 1 << 3, MigrateUndefineSource = 1 << 4;
    public const uint MigrateUnsafe = 1 << 9, MigrateAutoConverge = 1 << 13;
    public const uint BlockStats = 1 << 5, StatsNoWait = 1 << 29, StatsBacking = 1 << 30;

    public struct StatsRecord
    {
        public nint Domain, Parameters;
        public int Count;
    }

    public struct DiskError
    {
        public nint Disk;
        public int Error;
    }

    public struct BlockJobInfo
    {
        public int Type;
        public ulong Bandwidth, Done, Total;
    }

    [LibraryImport(Library)]
    public static partial int virEventRegisterDefaultImpl();

    [LibraryImport(Library)]
    public static partial int virEventRunDefaultImpl();

    [LibraryImport(Library)]
    public static partial void virSetErrorFunc(nint data, delegate* unmanaged<nint, nint, void> handler);

    [LibraryImport(Library)]
    public static partial int virGetLastErrorCode();

    /// <remarks>The text belongs to the calling thread's last error.</remarks>
    [LibraryImport(Library)]
    public static partial nint virGetLastErrorMessage();

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint virConnectOpen(string uri);

    [LibraryImport(Library)]
    public static partial int virConnectClose(nint connection);

    [LibraryImport(Library)]
    public static partial int virConnectIsAlive(nint connection);

    [LibraryImport(Library)]
    public static partial int virConnectRegisterCloseCallback(
        nint connection, delegate* unmanaged<nint, int, nint, void> callback, nint opaque, nint free);

    [LibraryImport(Library)]
    public static partial int virConnectUnregisterCloseCallback(nint connection, delegate* unmanaged<nint, int, nint, void> callback);

    [LibraryImport(Library)]
    public static partial int virConnectDomainEventRegisterAny(
        nint connection, nint domain, int eventId, void* callback, nint opaque, nint free);

    [LibraryImport(Library)]
    public static partial int virConnectDomainEventDeregisterAny(nint connection, int callbackId);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint virDomainLookupByUUIDString(nint connection, string uuid);

    [LibraryImport(Library)]
    public static partial int virDomainFree(nint domain);

    [LibraryImport(Library)]
    public static partial int virDomainGetState(nint domain, out int state, out int reason, uint flags);

    /// <remarks>The caller frees the text.</remarks>
    [LibraryImport(Library)]
    public static partial nint virDomainGetXMLDesc(nint domain, uint flags);

    [LibraryImport(Library)]
    public static partial nint virDomainGetName(nint domain);

    [LibraryImport(Library)]
    public static partial int virDomainListGetStats(nint* domains, uint stats, out StatsRecord** records, uint flags);

    [LibraryImport(Library)]
    public static partial void virDomainStatsRecordListFree(StatsRecord** records);

    [LibraryImport(Library)]
    public static partial int virDomainGetJobStats(nint domain, out int type, out nint parameters, out int count, uint flags);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int virDomainGetBlockJobInfo(nint domain, string disk, out BlockJobInfo info, uint flags);

    [LibraryImport(Library)]
    public static partial int virDomainGetDiskErrors(nint domain, DiskError* errors, uint most, uint flags);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int virDomainSetBlockThreshold(nint domain, string disk, ulong threshold, uint flags);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int virDomainMigrateToURI2(
        nint domain, string connection, string? memory, string? xml, nuint flags, string? name, nuint bandwidth);

    [LibraryImport(Library)]
    public static partial int virDomainAbortJob(nint domain);

    [LibraryImport(Library)]
    public static partial int virDomainSuspend(nint domain);

    [LibraryImport(Library)]
    public static partial int virDomainResume(nint domain);

    [LibraryImport(Library)]
    public static partial int virDomainDestroy(nint domain);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int virTypedParamsGetULLong(nint parameters, int count, string name, out ulong value);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int virTypedParamsGetUInt(nint parameters, int count, string name, out uint value);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int virTypedParamsGetInt(nint parameters, int count, string name, out int value);

    [LibraryImport(Library)]
    public static partial void virTypedParamsFree(nint parameters, int count);

    /// <remarks>The caller frees the reply.</remarks>
    [LibraryImport("libvirt-qemu.so.0", StringMarshalling = StringMarshalling.Utf8)]
    public static partial int virDomainQemuMonitorCommand(nint domain, string command, out nint reply, uint flags);

    /// <remarks>Unlike a monitor command, this does not taint the domain.</remarks>
    [LibraryImport("libvirt-qemu.so.0", StringMarshalling = StringMarshalling.Utf8)]
    public static partial int virConnectDomainQemuMonitorEventRegister(
        nint connection, nint domain, string name, void* callback, nint opaque, nint free, uint flags);

    [LibraryImport("libvirt-qemu.so.0")]
    public static partial int virConnectDomainQemuMonitorEventDeregister(nint connection, int callback);
}
