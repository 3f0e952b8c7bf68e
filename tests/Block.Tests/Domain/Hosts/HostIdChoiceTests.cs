using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Domain.Hosts;

/// <summary>Host ids that nobody chose.</summary>
public sealed class HostIdChoiceTests
{
    readonly ManualClock clock = new();

    [Fact]
    public async Task A_host_gets_the_number_in_its_name_or_the_first_that_nobody_had()
    {
        var lun = await TestDomain.LunAsync();
        Assert.Equal(7, await ChooseAsync(lun, "host7"));
        Assert.Equal(1, await ChooseAsync(lun, "host"));
        Assert.Equal(1, await ChooseAsync(lun, "host-240"));
        // Two that begin on one machine at once: the first has its sector locked.
        var (first, second) = (await PoolDomain.OpenAsync(lun.OpenAgain()), await PoolDomain.OpenAsync(lun.OpenAgain()));
        Assert.Equal((1, 2), (await HostIdChoice.FindAsync(first, "a", new HashSet<int>()), await HostIdChoice.FindAsync(second, "b", new HashSet<int>())));
    }

    [Fact]
    public async Task Hosts_that_have_lost_the_same_id_choose_different_ones_next()
    {
        List<int> chosen = [];
        foreach (var name in "abcdefgh")
        {
            var domain = await PoolDomain.OpenAsync(await TestDomain.LunAsync());
            chosen.Add(await HostIdChoice.FindAsync(domain, $"{name}", new HashSet<int> { 1 }));
        }

        Assert.All(chosen, id => Assert.InRange(id, 2, 33));
        Assert.InRange(chosen.Distinct().Count(), 6, 8);
    }

    [Fact]
    public async Task Nobody_takes_that_of_a_host_which_is_switched_off()
    {
        var lun = await TestDomain.LunAsync();
        var own = await clock.JoinAsync(lun.OpenAgain(), 1, "first");
        await clock.JoinAsync(lun.OpenAgain(), 5, "other");
        await clock.DriveAsync(own.LeaveAsync());
        own.UnlockSector();
        Assert.Equal(2, await ChooseAsync(lun, "first"));
        Assert.Equal(2, await ChooseAsync(lun, "new5"));
    }

    [Fact]
    public async Task When_every_host_id_was_given_a_person_has_to_choose()
    {
        var lun = await TestDomain.LunAsync();
        var refusal = await Assert.ThrowsAsync<Refusal>(async () => await HostIdChoice.FindAsync(await PoolDomain.OpenAsync(lun), "a", Enumerable.Range(1, 239).ToHashSet()));
        Assert.Contains("spm host forget", refusal.Message, StringComparison.Ordinal);
    }

    static async Task<int> ChooseAsync(MemoryLun lun, string name)
    {
        var opened = lun.OpenAgain();
        var domain = await PoolDomain.OpenAsync(opened);
        var id = await HostIdChoice.FindAsync(domain, name, new HashSet<int>());
        opened.Unlock(domain.IdsOffset + (id - 1) * opened.SectorSize, opened.SectorSize);
        return id;
    }
}
