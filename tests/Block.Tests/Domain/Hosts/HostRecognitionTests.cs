using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Domain.Hosts;

public sealed class HostRecognitionTests
{
    const string Clone = "systemd-machine-id-setup", ConfirmDead = "'spm host confirm-dead 7 --yes b'", Restore = "> /etc/machine-id'";

    static readonly HostIdentity Recorded = new(
        7, "b", "/state", TestDomain.ThisMachine.MachineId, TestDomain.ThisMachine.BootId, "http://10.0.0.2:7400", "test");

    readonly ManualClock clock = new();

    /// <param name="claim">How the starting node differs from the recorded one, and what its settings and state directory say.</param>
    /// <param name="stored">What the storage shows under host id 7.</param>
    /// <param name="expected">The host id, 0 for an unused one.</param>
    [Theory]
    [InlineData("saved", "held entries", 7)]
    [InlineData("", "entries", 7)]
    [InlineData("", "held entries", 7)]
    [InlineData("name", "entries", 7)]
    [InlineData("address", "entries", 7)]
    [InlineData("path", "entries", 7)]
    [InlineData("name address saved", "entries", 7)]
    [InlineData("name address id7", "entries", 7)]
    [InlineData("name address path", "held entries", 0)]
    [InlineData("name address id8", "held entries", 8)]
    [InlineData("boot saved", "held entries", 7)]
    [InlineData("boot", "held entries", 7)]
    [InlineData("boot id7", "held entries", 7)]
    [InlineData("boot name saved", "held entries", 7)]
    [InlineData("boot foreign translated saved", "held entries", 7)]
    [InlineData("boot foreign saved", "held", 7)]
    [InlineData("boot port random saved", "held entries", 7)]
    [InlineData("boot address saved confirmed", "held entries", 7)]
    [InlineData("boot saved twin confirmed", "entries", 7)]
    [InlineData("saved twin", "entries", 7)]
    [InlineData("boot address", "held dead", 7)]
    [InlineData("boot address saved", "", 7)]
    [InlineData("boot address", "", 7)]
    [InlineData("boot foreign owned saved", "", 7)]
    [InlineData("boot name address saved", "held dead", 0)]
    [InlineData("boot name address id8", "held entries", 8)]
    [InlineData("boot name address", "loopback", 0)]
    [InlineData("boot name address id7", "loopback", 7)]
    [InlineData("machine", "", 7)]
    [InlineData("machine boot", "held", 7)]
    [InlineData("machine boot address", "held dead", 7)]
    [InlineData("machine boot address", "", 0)]
    [InlineData("machine boot name address", "held entries", 0)]
    public void R30_a_node_resumes_its_own_host_id_and_a_new_host_gets_another(string claim, string stored, int expected) =>
        Assert.Equal(expected, Decide(claim, stored).HostId);

    [Theory]
    [InlineData("boot name address saved", "held entries", Clone)]
    [InlineData("boot name address saved", "entries", Clone)]
    [InlineData("boot name address saved", "", Clone)]
    [InlineData("boot name address", "entries", Clone)]
    [InlineData("boot name address", "", Clone)]
    [InlineData("boot name address id7", "", Clone)]
    [InlineData("boot address saved", "entries", Clone)]
    [InlineData("boot address id8", "entries", Clone)]
    [InlineData("boot port saved", "entries", Clone)]
    [InlineData("boot name port random saved", "entries", Clone)]
    [InlineData("boot name foreign saved", "entries", Clone)]
    [InlineData("boot foreign saved", "entries", Clone)]
    [InlineData("boot foreign owned saved", "held", Clone)]
    [InlineData("boot address saved", "held", Clone)]
    [InlineData("boot address path", "", Clone)]
    [InlineData("boot address saved twin", "", Clone)]
    [InlineData("boot saved twin", "entries", Clone)]
    [InlineData("boot name address", "loopback entries", Clone)]
    [InlineData("boot name address saved", "loopback", Clone)]
    [InlineData("id8", "entries", "--host-id 7")]
    [InlineData("boot id8", "entries", "--host-id 7")]
    [InlineData("name address", "entries", "--host-id 7")]
    [InlineData("machine", "entries", Restore)]
    [InlineData("machine name", "entries", Restore)]
    [InlineData("machine name address id7", "entries", Restore)]
    [InlineData("machine boot", "entries", ConfirmDead)]
    [InlineData("machine boot id7", "entries", ConfirmDead)]
    [InlineData("machine boot id8", "entries", ConfirmDead)]
    [InlineData("machine boot address", "held", ConfirmDead)]
    public void R30_a_node_neither_takes_over_nor_abandons_a_host_id(string claim, string stored, string advice) =>
        Assert.Contains(advice, Assert.Throws<Refusal>(() => Decide(claim, stored)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("name address", HostRecognition.NeedsHostId)]
    [InlineData("machine", null)]
    [InlineData("machine boot", null)]
    public void Join_leaves_only_the_choice_of_a_host_id_to_the_node(string claim, string? reason) =>
        Assert.Equal(reason, Assert.Throws<Refusal>(() => Decide(claim, "entries")).Reason);

    [Fact]
    public void A_node_that_an_earlier_release_moved_to_another_host_id_keeps_it_and_warns_of_the_old_one()
    {
        var claim = ClaimOf([]) with { SavedId = 8 };
        var old = TraceOf(claim, ["entries"]);
        var verdict = new HostRecognition(claim).Decide([old, old with { Id = 8, HasEntries = false }]);
        Assert.Equal(8, verdict.HostId);
        Assert.Contains(ConfirmDead, Assert.Single(verdict.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void A_host_cannot_take_the_name_of_a_stopped_one_that_has_volumes_active()
    {
        var claim = ClaimOf(["name", "saved"]);
        var own = TraceOf(claim, []);
        var record = own.Record! with { Host = 8, Name = "c", MachineId = Guid.NewGuid(), BootId = Guid.NewGuid() };
        var stopped = new HostTrace(8, record, "") { HasEntries = true };

        var refusal = Assert.Throws<Refusal>(() => new HostRecognition(claim).Decide([own, stopped]));

        Assert.Contains("its former name 'b'", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(7, new HostRecognition(claim).Decide([own, stopped with { HasEntries = false }]).HostId);
    }

    [Fact]
    public async Task The_storage_alone_gives_a_node_its_host_id_back_and_exposes_a_clone()
    {
        var domain = await PoolDomain.OpenAsync(await TestDomain.LunAsync());
        var member = await clock.JoinAsync(domain, Recorded);
        await new ActivationMaps(domain, 7, Recorded.MapOwner).SetAsync(5, ActivationMode.ReadWrite, 1);
        await clock.DriveAsync(member.LeaveAsync());

        Assert.Equal(7, (await DecideAsync(["name"])).HostId);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => DecideAsync(["boot", "name", "address", "saved"]));
        Assert.Contains($"'mkdir -p /state/own-boots/{Recorded.BootId}'", refusal.Message, StringComparison.Ordinal);

        async Task<HostRecognition.Verdict> DecideAsync(string[] words)
        {
            var claim = ClaimOf(words);
            return new HostRecognition(claim).Decide(await HostTrace.ReadAsync(domain, claim));
        }
    }

    [Fact]
    public async Task The_storage_shows_whether_a_host_with_a_new_address_had_stopped_cleanly()
    {
        var domain = await PoolDomain.OpenAsync(await TestDomain.LunAsync());
        var member = await clock.JoinAsync(domain, Recorded);
        var claim = ClaimOf(["boot", "address", "saved"]);
        var running = await HostTrace.ReadAsync(domain, claim);
        await clock.DriveAsync(member.LeaveAsync());

        Assert.Throws<Refusal>(() => new HostRecognition(claim).Decide(running));
        Assert.Equal(7, new HostRecognition(claim).Decide(await HostTrace.ReadAsync(domain, claim)).HostId);
    }

    [Fact]
    public async Task R30_a_running_node_does_not_take_its_host_id_back_from_a_clone()
    {
        var domain = await PoolDomain.OpenAsync(await TestDomain.LunAsync());
        var original = await clock.JoinAsync(domain, Recorded);
        await clock.DriveAsync(original.LeaveAsync());
        var clone = await clock.JoinAsync(domain, Recorded with { BootId = Guid.NewGuid() });
        await new ActivationMaps(domain, 7, clone.Identity.MapOwner).SetAsync(5, ActivationMode.ReadWrite, clone.Generation);
        await clock.DriveAsync(clone.LeaveAsync());

        var refusal = await Assert.ThrowsAsync<Refusal>(() => clock.DriveAsync(original.JoinAsync(CancellationToken.None)));
        Assert.Contains("has passed to", refusal.Message, StringComparison.Ordinal);
    }

    static HostRecognition.Verdict Decide(string claimed, string stored)
    {
        var claim = ClaimOf(claimed.Split(' '));
        return new HostRecognition(claim).Decide([TraceOf(claim, stored.Split(' '))]);
    }

    static HostClaim ClaimOf(string[] words) => words.Aggregate(new HostClaim(Recorded with { HostId = 0 }), (claim, word) => word switch
    {
        "" => claim,
        "machine" => claim with { Self = claim.Self with { MachineId = Guid.NewGuid() } },
        "boot" => claim with { Self = claim.Self with { BootId = Guid.NewGuid() } },
        "name" => claim with { Self = claim.Self with { Name = "c" } },
        "address" => claim with { Self = claim.Self with { Url = "http://10.0.0.3:7400" } },
        "port" => claim with { Self = claim.Self with { Url = "http://10.0.0.2:7401" } },
        "path" => claim with { Self = claim.Self with { StateDirectory = "/other" } },
        "id7" => claim with { Self = claim.Self with { HostId = 7 } },
        "id8" => claim with { Self = claim.Self with { HostId = 8 } },
        "saved" => claim with { SavedId = 7 },
        "random" => claim with { HasRandomPort = true },
        "foreign" => claim with { OwnsAddress = () => false },
        "owned" => claim with { OwnedAddress = true },
        "translated" => claim with { OwnedAddress = false },
        "twin" => claim with { HasSeenTwin = true },
        "confirmed" => claim with { OwnBoots = [Recorded.BootId] },
        _ => throw new ArgumentException(word, nameof(words)),
    });

    static HostTrace TraceOf(HostClaim claim, string[] words)
    {
        var url = words.Contains("loopback") ? "http://127.0.0.1:7400" : Recorded.Url;
        var record = new HostRecord(Guid.Empty, 7, 1, 1, Recorded.MachineId, Recorded.BootId, "b", url, "test", WatchdogKind.None, 0, 1);
        return new HostTrace(7, record, Recorded.LeaseName)
        {
            IsHeld = words.Contains("held"),
            HasEntries = words.Contains("entries"),
            IsConfirmedDead = words.Contains("dead"),
            HasOwnMachineId = claim.Self.MachineId == Recorded.MachineId,
        };
    }
}
