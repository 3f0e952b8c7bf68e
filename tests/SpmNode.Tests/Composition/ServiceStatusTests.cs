using Microsoft.Extensions.Hosting.Systemd;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Composition;

public sealed class ServiceStatusTests
{
    [Fact]
    public async Task A_service_waits_for_a_LUN_that_comes_late_and_says_so()
    {
        var (systemd, lun) = (new Systemd(IsEnabled: true), Path.Combine(Path.GetTempPath(), $"late-{Guid.NewGuid():n}"));
        try
        {
            var waiting = new ServiceStatus(systemd, new ListLogger()).AwaitAsync(() => NodeHost.WhyMissing(() => StorageKinds.Find(lun)),
                default);
            Assert.False(waiting.IsCompleted);
            Assert.Equal([$"STATUS=waiting for its LUN: {lun} does not exist"], systemd.Told);
            File.WriteAllText(lun, "");
            Assert.True(await waiting.WaitAsync(Hang.Limit));
        }
        finally
        {
            File.Delete(lun);
        }
    }

    [Fact]
    public async Task A_service_that_waits_for_its_LUN_can_be_stopped()
    {
        using var stop = new CancellationTokenSource();
        var waiting = new ServiceStatus(new Systemd(IsEnabled: true), new ListLogger()).AwaitAsync(() => "away", stop.Token);
        await stop.CancelAsync();
        Assert.False(await waiting.WaitAsync(Hang.Limit));
    }

    [Theory]
    [InlineData(false, 30)]
    [InlineData(true, 90)]
    public async Task R47_a_node_that_cannot_join_lets_the_boot_continue(bool hasStorage, int seconds)
    {
        var (systemd, clock) = (new Systemd(IsEnabled: true), new ManualClock());
        var service = new ServiceStatus(systemd, new ListLogger());
        using var limit = service.LimitStartup(clock);
        await (hasStorage ? service.AwaitAsync(() => null, default) : Task.CompletedTask);
        clock.Pass(TimeSpan.FromSeconds(seconds - 1));
        Assert.Empty(systemd.Told);
        clock.Pass(TimeSpan.FromSeconds(1));
        Assert.Equal(["READY=1"], systemd.Told);
    }

    /// He sees at once that he mistyped its path.
    [Fact]
    public async Task A_person_who_starts_a_node_does_not_wait() =>
        Assert.True(await new ServiceStatus(new Systemd(IsEnabled: false), new ListLogger()).AwaitAsync(() => "away", default));

    sealed record Systemd(bool IsEnabled) : ISystemdNotifier
    {
        public List<string> Told { get; } = [];

        public void Notify(ServiceState state) => Told.Add(state.ToString());
    }
}
