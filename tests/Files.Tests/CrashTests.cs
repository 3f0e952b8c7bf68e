using static OvirtSpm.Files.Tests.Interrupted;

namespace OvirtSpm.Files.Tests;

/// An SPM may end at any step of any change. Whoever leads next finds the disks as they were before it or as they are after it, and nothing in between.
public sealed class CrashTests
{
    /// One that dies behind a step leaves what one leaves that dies before the next.
    [Theory]
    [MemberData(nameof(Interrupted.Changes), MemberType = typeof(Interrupted))]
    [Trait("sweep", "sim")]
    public async Task After_a_crash_at_any_step_a_change_has_happened_or_not(string name)
    {
        using var began = await PreparedAsync();
        var (before, after, steps) = await StatesAsync(began, name);
        Assert.NotEqual(before, after);
        for (var step = 1; step <= steps + 1; step += Sweep.Stride(17))
        {
            using var share = began.Copy();
            var (dead, where) = (false, $"{name}, all of it");
            var spm = await share.LeadAsync(2, inner => new SteppedShare(inner, async (_, what, act) =>
            {
                if (!dead && Armed && ++Count == step)
                {
                    (dead, where) = (true, $"{name}, before step {step} ({what})");
                }
                await (dead ? Task.FromException(new IOException("the host is gone")) : act());
            }), () => !dead, cells: true);
            var isToldDone = await SucceedsAsync(() => Arm(() => All[name](spm)));
            dead = true;
            await spm.StopAsync();
            spm.Domain.Dispose();

            await CheckAsync(share, name, before, after, isToldDone, where);
        }
    }
}
