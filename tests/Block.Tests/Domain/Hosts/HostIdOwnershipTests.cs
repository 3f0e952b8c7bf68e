using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Domain.Hosts;

public sealed class HostIdOwnershipTests
{
    static readonly HostIdentity Old = new(2, "old", "/s", Guid.NewGuid(), Guid.NewGuid(), "http://old", "test");
    static readonly HostIdentity New = new(2, "new", "/s", Guid.NewGuid(), Guid.NewGuid(), "http://new", "test");

    readonly ManualClock clock = new();

    [Fact]
    public async Task R48_a_host_id_that_has_passed_on_is_not_taken_back_after_a_restart_or_an_outage()
    {
        var domain = await PoolDomain.OpenAsync(await TestDomain.LunAsync());
        Assert.False(await new HostIdOwnership(domain, Old).IsRecordedAsync());
        var old = await VisitAsync(domain, Old);
        Assert.True(await new HostIdOwnership(domain, Old with { Name = "renamed", BootId = Guid.NewGuid() }).IsRecordedAsync());

        await VisitAsync(domain, New);
        Assert.False(await new HostIdOwnership(domain, Old).IsRecordedAsync());
        var refusal = await Assert.ThrowsAsync<Refusal>(() => clock.DriveAsync(old.JoinAsync(CancellationToken.None)));
        Assert.Contains("has passed to 'new'", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task R48_active_volumes_keep_a_host_id_with_their_machine_whatever_the_record_says()
    {
        var domain = await PoolDomain.OpenAsync(await TestDomain.LunAsync());
        await new ActivationMaps(domain, 2, New.MapOwner).SetAsync(5, ActivationMode.ReadWrite, 1);

        Assert.True((await Assert.ThrowsAsync<Refusal>(() => clock.JoinAsync(domain, Old))).IsHostIdTaken);
        Assert.Null((await new HostRecordStore(domain).ReadAsync(2)).Newest);
        Assert.Empty(await HostWatch.HeldAsync(domain));

        var owner = new HostIdOwnership(domain, New);
        Assert.True(await owner.IsRecordedAsync());
        var busy = await owner.RefusalOfAsync(new JoinOutcome.Busy("old", 1, "it renews"));
        Assert.Equal((RefusalCode.Unavailable, false), (busy.Code, busy.IsHostIdTaken));
    }

    [Fact]
    public async Task R48_a_new_volume_skips_a_slot_that_a_dead_host_has_in_its_map()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var first = await term.Term.Volumes.ReserveSlotAsync(term.Maps);
        term.Term.Volumes.ReleaseSlot(first);
        await term.MapsOf(3).SetAsync(first, ActivationMode.Working, 1);
        Assert.Equal(first + 1, term.Term.Volumes.Find(await term.CreateAsync("raw", 16 << 20))!.Tags.Slot);
    }

    async Task<Membership> VisitAsync(PoolDomain domain, HostIdentity machine)
    {
        var member = await clock.JoinAsync(domain, machine);
        await clock.DriveAsync(member.LeaveAsync());
        member.UnlockSector();
        return member;
    }
}
