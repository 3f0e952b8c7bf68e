using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm.Garbage;

/// <summary>R11: whose activation-map entries are provably nobody's.</summary>
public sealed class OfflineEntryTests
{
    const int Offline = 243;
    readonly ManualClock clock = new();

    [Fact]
    public async Task What_a_killed_verb_of_this_machine_left_goes_once_its_host_id_is_proven_dead()
    {
        var (lun, member, term) = await clock.SpmAsync();
        await KilledVerbAsync(lun, term, TestDomain.ThisMachine.MachineId);
        var early = Assert.Single((await CollectAsync(member, term)).Items);
        Assert.False(early.Collected);
        Assert.Contains("may still be running", early.Outcome, StringComparison.Ordinal);
        Assert.False((await term.MapsOf(Offline).ReadOwnAsync()).IsIdle);

        await clock.PassAsync(member, TimeSpan.FromSeconds(90));
        Assert.Contains("slot 5", Assert.Single((await new LunReader(lun.OpenAgain()).AskAsync(new GarbageRequest(Collect: false))).Items, item => item.Kind == "activation").Reason, StringComparison.Ordinal);
        Assert.True(Assert.Single((await CollectAsync(member, term)).Items, item => item.Kind == "activation").Collected);
        Assert.True((await term.MapsOf(Offline).ReadOwnAsync()).IsIdle);
        Assert.Empty((await CollectAsync(member, term)).Items);
    }

    [Theory]
    [InlineData(true, "another host")]
    [InlineData(false, "a process on this host")]
    public async Task That_of_another_machine_or_of_a_process_that_has_the_host_id_stays(bool isElsewhere, string why)
    {
        var (lun, member, term) = await clock.SpmAsync();
        var other = await KilledVerbAsync(lun, term, isElsewhere ? Guid.NewGuid() : TestDomain.ThisMachine.MachineId);
        if (!isElsewhere)
        {
            Assert.True(other.TryLock(term.Domain.IdsOffset + (Offline - 1) * 512L, 512));
        }
        await clock.PassAsync(member, TimeSpan.FromSeconds(90));
        var item = Assert.Single((await CollectAsync(member, term)).Items, item => item.Kind == "activation");
        Assert.False(item.Collected);
        Assert.Contains(why, item.Outcome, StringComparison.Ordinal);
        Assert.False((await term.MapsOf(Offline).ReadOwnAsync()).IsIdle);
    }

    /// A node that is down will serve its volumes again from these.
    [Fact]
    public async Task The_entries_of_a_node_are_never_cleared()
    {
        var (lun, member, term) = await clock.SpmAsync();
        var volume = await term.CreateAsync();
        await new ActivationMaps(await PoolDomain.OpenAsync(lun.OpenAgain()), 7, TestDomain.ThisMachine)
            .SetAsync(term.Term.Volumes.Find(volume)!.Tags.Slot!.Value, ActivationMode.ReadWrite, 1);
        await clock.PassAsync(member, TimeSpan.FromSeconds(90));
        Assert.Empty((await CollectAsync(member, term)).Items);
        Assert.False((await term.MapsOf(7).ReadOwnAsync()).IsIdle);
    }

    [Fact]
    public async Task A_rebooted_host_is_told_to_wait_for_its_node_to_clear_the_earlier_entries()
    {
        var (_, _, term) = await clock.SpmAsync();
        await new ActivationMaps(term.Domain, 7, TestDomain.ThisMachine).SetAsync(5, ActivationMode.ReadWrite, 1);
        var rebooted = new ActivationMaps(term.Domain, 7, TestDomain.ThisMachine with { BootId = Guid.NewGuid() });

        var refused = await Assert.ThrowsAsync<Refusal>(() => rebooted.SetAsync(5, ActivationMode.Inactive, 2));

        Assert.Equal(RefusalCode.Unavailable, refused.Code);
    }

    /// <summary>Joins under an offline host id, says on the LUN that it works on slot 5, and is never heard of again.</summary>
    async Task<MemoryLun> KilledVerbAsync(MemoryLun lun, TestTerm term, Guid machine)
    {
        var opening = lun.OpenAgain();
        var identity = new HostIdentity(Offline, OfflineHostIds.Name(Offline), "offline", machine, TestDomain.ThisMachine.BootId, "", "test");
        var domain = await PoolDomain.OpenAsync(opening);
        var verb = await clock.JoinAsync(domain, identity);
        await new ActivationMaps(domain, Offline, identity.MapOwner).SetAsync(5, ActivationMode.Working, verb.Generation);
        verb.UnlockSector(); // as the kernel does when the process dies
        return opening;
    }

    static Task<GarbageReply> CollectAsync(Membership member, TestTerm term) =>
        new BlockStoragePool(term.Term, term.Maps, member, new MarkingImager(term.Lun), new TestChoice(9), TimeProvider.System, new PoolCounters(), new ListLogger()).AskAsync(new GarbageRequest(Collect: true));
}
