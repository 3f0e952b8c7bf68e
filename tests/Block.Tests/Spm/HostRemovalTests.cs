using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm;

public sealed class HostRemovalTests
{
    readonly ManualClock clock = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_new_host_gets_the_name_and_the_host_id_of_a_forgotten_one_with_a_higher_generation(bool hasStopped)
    {
        var (lun, spm, term) = await PoolWithAsync(hasStopped);
        Assert.Equal(3, await NextHostIdAsync(lun));

        Assert.Equal(new ForgetHostReply(2, "gone"), await ForgetAsync(spm, term, "gone"));
        await clock.PassAsync(spm, TimeSpan.FromSeconds(5));
        Assert.Equal(new ForgetHostReply(2, null), await ForgetAsync(spm, term, "2"));
        Assert.Equal(RefusalCode.NotFound, (await Assert.ThrowsAsync<Refusal>(() => ForgetAsync(spm, term, "gone"))).Code);
        Assert.Equal(2, await NextHostIdAsync(lun));
        Assert.Equal(3ul, (await clock.JoinAsync(lun.OpenAgain(), 2, "gone")).Generation);
    }

    [Theory]
    [InlineData("spm", false, "it is the SPM")]
    [InlineData("gone", true, "volumes are still active on it")]
    public async Task A_host_that_is_needed_is_not_forgotten(string host, bool hasVolumes, string why)
    {
        var (_, spm, term) = await PoolWithAsync(hasStopped: true);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => ForgetAsync(spm, term, host, () => hasVolumes));
        Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(1ul, (await spm.Keeper!.PeekAsync(2))!.OwnerGeneration);
        Assert.NotNull(await spm.ReadRecordAsync(2));
    }

    [Fact]
    public async Task A_host_that_activated_a_volume_before_its_host_id_was_acquired_keeps_its_records()
    {
        var (_, spm, term) = await PoolWithAsync(hasStopped: true);
        var checks = 0;
        await Assert.ThrowsAsync<Refusal>(() => ForgetAsync(spm, term, "gone", () => ++checks > 1));
        Assert.Equal(0ul, (await spm.Keeper!.PeekAsync(2))!.Timestamp);
        Assert.Equal("gone", (await spm.ReadRecordAsync(2))!.Name);
        Assert.Equal(new ForgetHostReply(2, "gone"), await ForgetWhenFreeAsync());

        async Task<ForgetHostReply> ForgetWhenFreeAsync()
        {
            await clock.PassAsync(spm, TimeSpan.FromSeconds(5));
            return await ForgetAsync(spm, term, "gone");
        }
    }

    [Fact]
    public async Task A_host_can_be_forgotten_directly_after_a_clean_stop()
    {
        var (lun, spm, term) = await clock.SpmAsync();
        var gone = await clock.JoinAsync(lun.OpenAgain(), 2, "gone");
        await clock.PassAsync(spm, TimeSpan.FromSeconds(3));
        await gone.LeaveAsync();
        gone.UnlockSector();
        Assert.Equal(new ForgetHostReply(2, "gone"), await ForgetAsync(spm, term, "gone"));
    }

    /// <summary>More than there are host ids.</summary>
    [Fact(Explicit = true)]
    [Trait("suite", "sim")]
    public async Task Three_hundred_hosts_replace_each_other_under_one_name()
    {
        var (lun, spm, term) = await PoolWithAsync(hasStopped: true);
        for (var round = 1ul; round <= 300; round++)
        {
            Assert.Equal(new ForgetHostReply(2, "gone"), await ForgetAsync(spm, term, "gone"));
            var domain = await PoolDomain.OpenAsync(lun.OpenAgain());
            var machine = new HostIdentity(await NextHostIdAsync(lun), "gone", "/s", Guid.NewGuid(), Guid.NewGuid(), "http://gone", "test");
            var next = new Membership(domain, machine, domain.Timing, clock, new TestChoice(round));
            var joining = next.JoinAsync(CancellationToken.None);
            while (!joining.IsCompleted)
            {
                await clock.PassAsync(spm, TimeSpan.FromSeconds(1));
            }
            await joining;
            Assert.Equal(1 + 2 * round, next.Generation);
            await next.LeaveAsync();
            domain.UnlockHostId(machine.HostId);
            await clock.PassAsync(spm, TimeSpan.FromSeconds(5));
        }
    }

    static async Task<int> NextHostIdAsync(MemoryLun lun)
    {
        using var again = lun.OpenAgain();
        var domain = await PoolDomain.OpenAsync(again);
        var chosen = await HostIdChoice.FindAsync(domain, "new", new HashSet<int>());
        domain.UnlockHostId(chosen);
        return chosen;
    }

    async Task<(MemoryLun Lun, Membership Spm, TestTerm Term)> PoolWithAsync(bool hasStopped)
    {
        var (lun, spm, term) = await clock.SpmAsync();
        var gone = await clock.JoinAsync(lun.OpenAgain(), 2, "gone");
        await clock.DriveAsync(hasStopped ? gone.LeaveAsync() : Task.CompletedTask);
        gone.UnlockSector();
        await clock.PassAsync(spm, TimeSpan.FromSeconds(40));
        return (lun, spm, term);
    }

    async Task<ForgetHostReply> ForgetAsync(Membership spm, TestTerm term, string host, Func<bool>? hasVolumes = null)
    {
        var forgetting = new HostRemoval(spm, term.Term.Fence, _ => Task.FromResult(hasVolumes?.Invoke() ?? false)).ForgetAsync(host);
        await clock.DriveAsync(forgetting);
        return await forgetting;
    }
}
