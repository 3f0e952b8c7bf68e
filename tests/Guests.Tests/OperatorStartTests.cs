using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests;

/// <summary>H24: an operator starts a stopped guest in a pool whose hosts lack <c>restartGuests</c>.</summary>
public sealed class OperatorStartTests : IDisposable
{
    readonly RestartModel model = new(isMarked: false, prepare: world => Array.ForEach(world.Hosts, host => host.ReceivesGuests = false));

    public OperatorStartTests() => model.Stop(model.Home);

    public void Dispose() => model.Dispose();

    [Fact]
    public void H24_an_operator_starts_a_guest_only_on_a_host_that_has_its_definition()
    {
        model.Set(model.Other, new(Restart: true, Order: 3));
        Assert.Equal([null, true], new[] { model.Other, model.Home }.Select(AdmitsOperator));

        AssertDenied(model.Other, "--on auto");
        Assert.Null(GuestSite.DefinedOn(model.Other));
        Start(model.Home);

        Assert.Equal(["host2"], model.RunsOn);
    }

    [Fact]
    public void H24_an_operator_gives_libvirt_no_newer_definition()
    {
        model.Site.Step(model.Other, new Register("vm", GuestSite.Xml("newer", GuestSite.Disks[0])));

        AssertDenied(model.Home, "lacks the guest's present definition");
        Assert.DoesNotContain("newer", $"{GuestSite.DefinedOn(model.Home)!.Root}");
    }

    [Fact]
    public void Maintenance_mode_refuses_an_operator()
    {
        model.SetMaintenance(model.Home);

        AssertDenied(model.Home, "maintenance mode");
    }

    [Fact]
    public void Another_manager_refuses_an_operator()
    {
        Directory.CreateDirectory($"{model.Home.Folder.Root}/etc/pve");

        AssertDenied(model.Home, "Proxmox VE manages its guests");
    }

    bool? AdmitsOperator(GuestHost host) => model.World.Await(host.CallAsync(node => node.GuestControl!.LoadAsync("vm"))).AdmitsOperator;

    void Start(GuestHost host) =>
        model.World.Await(host.CallAsync(node => node.GuestControl!.StartAsync("vm", new() { NeedsAdmission = true })));

    void AssertDenied(GuestHost host, string words)
    {
        var refusal = Assert.Throws<Refusal>(() => Start(host));
        Assert.Equal(RefusalCode.Denied, refusal.Code);
        Assert.Contains(words, refusal.Message);
    }
}
