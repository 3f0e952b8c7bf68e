using System.Text.Json;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Qmp;
using static OvirtSpm.Linux.Libvirt.LibvirtCalls;

namespace OvirtSpm.Linux.Libvirt;

/// <summary>Each call has a connection of its own, because libvirt may restart between two of them.</summary>
sealed class LibvirtMigration(Guid guest, TimeProvider clock) : IMigratingGuest
{
    static readonly TimeSpan QueryLimit = TimeSpan.FromSeconds(5);

    public async Task<string?> RunAsync(string connection, string? memory, bool movesDefinition, bool isShared)
    {
        var flags = MigrateLive | MigratePeerToPeer | MigrateAutoConverge;
        flags |= movesDefinition ? MigratePersistent | MigrateUndefineSource : 0;
        flags |= isShared ? MigrateUnsafe : 0;
        try
        {
            await CallAsync(domain => domain.Migrate(connection, memory, flags));
            return null;
        }
        catch (QmpCommandException refused)
        {
            return refused.Description;
        }
        catch (QmpSessionException lost)
        {
            return lost.Message;
        }
    }

    public async Task<CopyState> LookAsync()
    {
        var state = CopyState.Unknown;
        await TryAsync(domain => state = domain.State() switch
        {
            (StateShutOff, _) => CopyState.Gone,
            _ when domain.JobOperation() is null or MigrationOut => CopyState.Migrating,
            (StateRunning, _) => CopyState.Running,
            (StatePaused, PausedForMigration or PausedByApiError) => CopyState.Halted,
            _ => CopyState.Paused,
        });
        return state;
    }

    public async Task<CopyProgress?> MeasureAsync()
    {
        CopyProgress? measured = null;
        await TryAsync(domain =>
        {
            var (total, remaining, pass) = domain.MigrationStats();
            measured = new(total, remaining, pass, IsPaused: domain.State().State != StateRunning);
        });
        return measured;
    }

    public async Task<bool> HasDroppedDiskAsync()
    {
        var hasDropped = false;
        await CallAsync(domain =>
        {
            using var reply = JsonDocument.Parse(domain.MonitorCommand("""{"execute":"query-block"}"""));
            hasDropped = reply.RootElement.GetProperty("return").EnumerateArray()
                .Any(drive => !drive.GetProperty("removable").GetBoolean() && !drive.TryGetProperty("inserted", out _));
        }).WaitAsync(QueryLimit, clock);
        return hasDropped;
    }

    public Task TryAbortAsync() => TryAsync(domain => domain.AbortJob());

    public Task TryResumeAsync() => TryAsync(domain => domain.Resume());

    public Task TryResumeAfterEarlyErrorAsync() => TryAsync(domain =>
    {
        if (domain.State() == (StatePaused, PausedByUser) && domain.DiskErrors(disks: 1).Count > 0)
        {
            domain.Resume();
        }
    });

    /// <summary>The callers look at the guest again afterwards.</summary>
    async Task TryAsync(Action<LibvirtDomain> call)
    {
        try
        {
            await CallAsync(call).WaitAsync(QueryLimit, clock);
        }
        catch (Exception failed) when (failed is QmpCommandException or QmpSessionException or TimeoutException)
        {
            DiagnosticLog.Migration.Debug($"a call about guest {guest} has failed: {failed.Message}");
        }
    }

    Task<bool> CallAsync(Action<LibvirtDomain> call) => LibvirtSession.BlockingAsync(() =>
    {
        using var domain = LibvirtDomain.Open(guest, clock) ?? throw new QmpSessionException("the domain is not running");
        call(domain);
        return true;
    });
}
