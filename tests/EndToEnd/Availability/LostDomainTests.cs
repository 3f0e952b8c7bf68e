namespace OvirtSpm.EndToEnd.Availability;

/// <summary>R65 with real guests, on a host that has lost the first of its two domains.</summary>
[Trait("suite", "libvirt")]
public sealed class LostDomainTests
{
    [Fact(Explicit = true)]
    public async Task R65_an_unmarked_guest_prevents_the_withdrawal_until_the_advised_command_is_run()
    {
        await using var rack = await Rack.StartAsync("fence_rack", next: "block", restarts: true, paths: true);
        var (home, other) = (rack.A, rack.B);
        var marked = await CountingGuest.CreateAsync(rack);
        await home.DoAsync("spm guest set vm --restart on");
        await CountingGuest.CreateAsync(rack, "db");
        await home.DoAsync("spm volume create --size 8M --format raw --alias spare --domain next; spm volume activate spare");
        await rack.WitnessedAsync(home);

        home.HasNoPath = true;
        await other.UntilAsync("""spm health | grep "would end guest 'db'.*Repair its paths.*spm host fence hosta" """);
        Assert.Equal(2, (await home.DoAsync("virsh list --name")).Split('\n').Length);

        Assert.Contains("has withdrawn", await other.DoAsync("spm host fence hosta --yes"));
        await marked.RunsOnAsync(other);
        home.HasNoPath = false;

        await home.UntilAsync("test -z \"$(virsh list --name)\"");
        Assert.DoesNotContain("off hosta", rack.AgentActions);
        await other.UntilAsync("spm health | grep 'Repair its paths'");
        await home.DoAsync("spm volume deactivate spare --domain next; spm volume activate spare --domain next");
        await home.PowerAsync("off");
        await home.PowerAsync("on");
        await home.ReadyAsync();
        await home.UntilAsync("spm guest start db");
        await marked.VerifyAsync(other, stops: 1);
    }
}
