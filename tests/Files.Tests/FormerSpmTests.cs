using static OvirtSpm.Files.Tests.Interrupted;

namespace OvirtSpm.Files.Tests;

public sealed class FormerSpmTests
{
    /// F1: stopped between asking its deadline and the call, it goes on when another host has taken over.
    [Theory]
    [MemberData(nameof(Interrupted.Changes), MemberType = typeof(Interrupted))]
    [Trait("sweep", "sim")]
    public async Task A_former_SPM_that_goes_on_changes_nothing(string name)
    {
        using var began = await PreparedAsync();
        var (before, after, steps) = await StatesAsync(began, name);
        for (var step = 1; step <= steps; step += Sweep.Stride(17))
        {
            using var share = began.Copy();
            var (over, where) = (false, "");
            TaskCompletionSource stopped = new(TaskCreationOptions.RunContinuationsAsynchronously), goesOn = new(TaskCreationOptions.RunContinuationsAsynchronously);
            var former = await share.LeadAsync(2, inner => new SteppedShare(inner, async (_, what, act) =>
            {
                if (Armed && ++Count == step)
                {
                    where = $"{name}, stopped before step {step} ({what})";
                    stopped.SetResult();
                    await goesOn.Task;
                }
                await act();
            }), () => !over, cells: true);
            var change = SucceedsAsync(() => Arm(() => All[name](former)));
            if (await Task.WhenAny(stopped.Task, change) == change)
            {
                continue; // a step behind the answer, which came first this time
            }

            over = true;
            // As a server does that has not heard of a host for too long.
            former.Domain.UnlockTerm();
            var next = await share.LeadAsync(3, cells: true);
            await next.Pool.RecoverOnceAsync();
            await next.Term.WhenTidyAsync();
            var names = DomainState.Names(share.Path);
            goesOn.SetResult();
            await change;
            await former.StopAsync();
            Assert.True(names == DomainState.Names(share.Path), $"{where}: {names}\nbecame\n{DomainState.Names(share.Path)}");
            former.Domain.Dispose();
            await next.Pool.RecoverOnceAsync();
            await next.StopAsync();
            next.Domain.Dispose();

            await CheckAsync(share, name, before, after, isToldDone: false, where, epoch: 4);
        }
    }
}
