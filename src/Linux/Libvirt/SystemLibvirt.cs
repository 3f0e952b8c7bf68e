using System.Runtime.CompilerServices;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Linux.Libvirt;

/// <summary>The host's <c>qemu:///system</c>. The library is loaded when the first guest needs it.</summary>
sealed class SystemLibvirt(TimeProvider clock) : ILibvirt
{
    static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500), StartupPoll = TimeSpan.FromMilliseconds(50);

    readonly StatusFiles statusFiles = new("/run/libvirt/qemu", clock);

    public IGuestMonitor MonitorOf(Guid domain) => new DomainMonitor(domain, statusFiles, clock);

    public Task<bool?> IsActiveAsync(Guid domain, CancellationToken stop) => LibvirtSession.BlockingAsync<bool?>(() =>
    {
        try
        {
            using var found = LibvirtDomain.Open(domain, clock);
            return found is not null && found.State().State != LibvirtCalls.StateShutOff;
        }
        catch (Exception unknown) when (unknown is QmpSessionException or QmpCommandException)
        {
            return null;
        }
    }).WaitAsync(stop);

    sealed class DomainMonitor(Guid uuid, StatusFiles statusFiles, TimeProvider clock) : IGuestMonitor
    {
        public string Name => LibvirtAddress.Of(uuid);

        public string Trouble { get; private set; } = GuestReply.Starting;

        public event Action? Changed;

        public async IAsyncEnumerable<IGuestSession> SessionsAsync([EnumeratorCancellation] CancellationToken stop)
        {
            while (!stop.IsCancellationRequested)
            {
                var opening = LibvirtSession.BlockingAsync(() => TryOpen(stop));
                await ((Task)opening.WaitAsync(stop)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!opening.IsCompleted)
                {
                    _ = opening.ContinueWith(late => late.Result?.Dispose(), TaskScheduler.Default);
                    yield break;
                }
                using (var session = await opening)
                {
                    if (session is not null)
                    {
                        yield return session;
                        Report("reconnecting to libvirt");
                    }
                }
                await Task.Delay(RetryAfter, clock, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        LibvirtSession? TryOpen(CancellationToken stop)
        {
            LibvirtDomain? domain = null;
            try
            {
                domain = LibvirtDomain.Open(uuid, clock) ?? throw new QmpSessionException("libvirt has no such domain");
                domain.Subscribe();
                while (domain.State() is (LibvirtCalls.StatePaused, LibvirtCalls.PausedStartingUp) && !stop.IsCancellationRequested)
                {
                    Thread.Sleep(StartupPoll);
                }
                return domain.State().State != LibvirtCalls.StateShutOff ? new LibvirtSession(domain, statusFiles, clock)
                    : throw new QmpSessionException("the domain is not running");
            }
            catch (Exception failed) when (failed is QmpSessionException or QmpCommandException)
            {
                domain?.Dispose();
                Report(failed.Message);
                return null;
            }
        }

        void Report(string trouble)
        {
            Trouble = trouble;
            Changed?.Invoke();
        }
    }
}
