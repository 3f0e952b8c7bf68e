using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Tests.Doubles;

namespace OvirtSpm.Monitor.Tests.Guests;

public sealed class BorrowedMonitorTests
{
    readonly QmpServerDouble qemu = new();

    [Fact]
    public async Task A_caller_that_gives_up_leaves_no_reply_for_the_next_client()
    {
        var monitor = new BorrowedMonitor(qemu, new TestClock());
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        qemu.Answer = (_, _) => asked.TrySetResult() ? null : "{}";
        using var impatient = new CancellationTokenSource();
        var first = monitor.MigrationAsync(impatient.Token);
        await asked.Task;
        await impatient.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);

        var second = monitor.MigrationAsync(default);
        Assert.Equal(1, qemu.Connects);
        qemu.Send($$"""{"return": {}, "id": {{qemu.LastId}}}""");
        Assert.Equal((MigrationPhase.None, 2), (await second.WaitAsync(Hang.Limit), qemu.Connects));
    }

    [Theory]
    [InlineData("io-error", true)]
    [InlineData("paused", false)]
    [InlineData("postmigrate", false)]
    public async Task A_guest_is_resumed_only_if_its_manager_has_left_it_paused_by_the_error(string status, bool isResumed)
    {
        qemu.Answer = (_, _) => $$"""{"status": "{{status}}"}""";
        await new BorrowedMonitor(qemu, new TestClock()).ResumeAsync(default);
        Assert.Equal((isResumed, 1), (qemu.Commands.Contains("cont"), qemu.Connects));
    }
}
