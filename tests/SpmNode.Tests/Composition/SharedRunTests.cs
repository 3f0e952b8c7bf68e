using OvirtSpm.Coordination;

namespace OvirtSpm.SpmNode.Tests.Composition;

public sealed class SharedRunTests
{
    [Fact]
    public void Callers_share_a_task_until_it_ends_and_a_failure_is_not_kept()
    {
        var (run, first, second) = (new SharedRun<Task>(), new TaskCompletionSource(), new TaskCompletionSource());

        Assert.Same(first.Task, run.Join(() => first.Task));
        Assert.Same(first.Task, run.Join(() => throw new InvalidOperationException("a second start")));
        first.SetException(new IOException("no path"));

        Assert.Same(second.Task, run.Join(() => second.Task));
    }
}
