using System.Buffers;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases;

public sealed partial class LeaseKeeper
{
    /// <summary>The renewal loop: reads the host ids, verifies that our sector is still ours, and rewrites it.</summary>
    private sealed class Renewal(LeaseKeeper keeper, ReadPlan plan)
    {
        private bool lastWriteSucceeded = true;
        private string lastFailure = "no renewal was attempted";

        private TimeSpan? failedAt;
        private TimeSpan hostsReadAt = keeper.issuedAt;

        private TimeSpan Due => failedAt + LeaseTiming.RenewalPause
            ?? keeper.issuedAt + (keeper.IsHurried ? TimeSpan.FromSeconds(1) : keeper.timing.RenewalInterval + LeaseTiming.RenewalPause);

        public async Task<LeaseLost> RunAsync(CancellationToken stop)
        {
            while (true)
            {
                await WaitUntilDueAsync(stop);
                if (stop.IsCancellationRequested)
                {
                    return new LeaseLost(LeaseLostReason.Stopped, "renewal was stopped by the caller");
                }

                // Check the deadline before the renewal is issued and again before it counts. Otherwise a host that slept past its deadline
                // could renew first, appear current to its own writers, and write while another host is SPM.
                var (started, before) = (keeper.clock.Now, keeper.issuedAt);
                var (lost, failure) = !keeper.Deadline.Holds() ? (Expired(), null)
                    : keeper.RenewalVeto?.Invoke() is { } objection ? (null, objection)
                    : await RenewAsync();
                if (lost is not null)
                {
                    return lost;
                }

                failedAt = failure is null ? null : keeper.clock.Now;
                if (failure is not null || keeper.clock.Now - before > LeaseTiming.CloneWatchTime(keeper.timing.IoTimeout))
                {
                    keeper.steadySince = keeper.clock.Now;
                }

                if (failure is not null)
                {
                    lastFailure = failure;
                    keeper.observer?.RenewalFailed(failure, keeper.Deadline.Margin);
                }
                else
                {
                    keeper.observer?.Renewed(keeper.clock.Now - started, marginBefore, keeper.Deadline.ExpiresAt!.Value);
                }
            }
        }

        /// <summary>
        /// Returns early only if stopped: a renewal within the same second would not change the timestamp, and other hosts count from its
        /// last change.
        /// </summary>
        private async Task WaitUntilDueAsync(CancellationToken stop)
        {
            while (keeper.clock.Now < Due && !stop.IsCancellationRequested)
            {
                using var woken = CancellationTokenSource.CreateLinkedTokenSource(stop, Volatile.Read(ref keeper.hurried).Token);
                await keeper.clock.WaitAsync(Due - keeper.clock.Now, woken.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            }
        }

        private TimeSpan marginBefore;

        private async ValueTask<(LeaseLost? Lost, string? Failure)> RenewAsync()
        {
            var ownSectorSuffices = keeper.IsHurried && keeper.clock.Now - hostsReadAt < keeper.timing.RenewalInterval;
            var (lost, failure) = ownSectorSuffices ? await CheckOwnSectorAsync() : await ReadHostsAsync();
            if (lost is not null || failure is not null)
            {
                return (lost, failure);
            }

            var issuedAt = keeper.clock.Now;
            if (!keeper.Deadline.Holds())
            {
                return (Expired(), null);
            }

            var record = keeper.written! with { Timestamp = LeaseClock.OnDisk(issuedAt, keeper.written!.Timestamp) };
            lastWriteSucceeded = false;
            keeper.lastWrite = keeper.io.Write(keeper.geometry.HostIdOffset(keeper.hostId), keeper.Sector(record));

            // Wait until the deadline rather than for T: two renewals in flight could land in the wrong order.
            var failed = await keeper.lastWrite.WithinAsync(keeper.Deadline.Margin);
            marginBefore = keeper.Deadline.Margin;
            if (marginBefore <= TimeSpan.Zero)
            {
                lastFailure = failed ?? "the renewal write completed too late to count";
                return (Expired(), null);
            }

            if (failed is not null)
            {
                return (null, failed);
            }

            (keeper.written, keeper.issuedAt, lastWriteSucceeded) = (record, issuedAt, true);
            keeper.LastRenewal = record;
            keeper.Deadline.Renew(issuedAt);
            return (null, null);
        }

        private async ValueTask<(LeaseLost? Lost, string? Failure)> CheckOwnSectorAsync()
        {
            var (error, now, failure) = await keeper.ReadHostAsync(keeper.hostId);
            return (failure is null ? RenewalCheck.Check(error, now, keeper.written!, lastWriteSucceeded) : null, failure);
        }

        private async ValueTask<(LeaseLost? Lost, string? Failure)> ReadHostsAsync()
        {
            var bytes = plan.NextBytes(keeper.Hosts);
            var area = ArrayPool<byte>.Shared.Rent(bytes);
            var askedAt = keeper.clock.Now;
            var limit = keeper.timing.IoTimeout < keeper.Deadline.Margin ? keeper.timing.IoTimeout : keeper.Deadline.Margin;
            if (await keeper.io.ReadAsync(0, area.AsMemory(0, bytes), limit) is { } failure)
            {
                // The buffer is not returned to the pool: after a timeout the device may still write to it.
                return (null, failure);
            }

            var at = (int)keeper.geometry.HostIdOffset(keeper.hostId);
            var error = HostIdSector.Check(area.AsSpan(at, keeper.geometry.SectorSize), keeper.geometry, keeper.lockspace, keeper.hostId, out var now);
            var lost = RenewalCheck.Check(error, now, keeper.written!, lastWriteSucceeded);
            if (lost is null)
            {
                keeper.Hosts.Update(area.AsSpan(0, bytes), askedAt, keeper.clock.Now);
                plan.RecordRead(bytes);
                hostsReadAt = askedAt;
            }

            ArrayPool<byte>.Shared.Return(area);
            return (lost, null);
        }

        private LeaseLost Expired() => new(LeaseLostReason.Expired,
            $"host id {keeper.hostId} was not renewed within {keeper.timing.Expiry.TotalSeconds:0} s ({lastFailure}); " +
            "check the paths to the storage, and whether this host was suspended");
    }
}
