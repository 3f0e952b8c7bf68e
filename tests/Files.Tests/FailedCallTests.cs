using OvirtSpm.Contracts;
using static OvirtSpm.Files.Tests.Interrupted;

namespace OvirtSpm.Files.Tests;

public sealed class FailedCallTests
{
    /// A file system that is full for a moment, or a server that does not answer in time: the SPM lives on, and what it does next must not build on what it believes wrongly.
    [Theory]
    [MemberData(nameof(Interrupted.Changes), MemberType = typeof(Interrupted))]
    [Trait("sweep", "sim")]
    public async Task After_one_failed_call_a_change_has_happened_or_not(string name)
    {
        using var began = await PreparedAsync();
        var (before, after, steps) = await StatesAsync(began, name);
        for (var step = 1; step <= steps; step += Sweep.Stride(17))
        {
            foreach (var isDone in (bool[])[false, true])
            {
                using var share = began.Copy();
                var where = "";
                var spm = await share.LeadAsync(2, inner => new SteppedShare(inner, async (_, what, act) =>
                {
                    if (Armed && ++Count == step)
                    {
                        where = $"{name}, step {step} ({what}), {(isDone ? "done" : "not done")}, once";
                        await (isDone ? act() : what.StartsWith("data ", StringComparison.Ordinal) ? Task.CompletedTask : Task.FromException(Refusal.NoSpace("once")));
                        throw new IOException("once");
                    }
                    await act();
                }), cells: true);
                var isToldDone = await SucceedsAsync(() => Arm(() => All[name](spm)));
                await spm.Pool.RecoverOnceAsync();
                await spm.StopAsync();
                spm.Domain.Dispose();

                await CheckAsync(share, name, before, after, isToldDone, where);
            }
        }
    }
}
