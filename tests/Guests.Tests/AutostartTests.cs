using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Tests.Model;
using static OvirtSpm.Guests.Tests.Model.GuestSite;

namespace OvirtSpm.Guests.Tests;

public sealed class AutostartTests : IDisposable
{
    readonly GuestSite site = new();

    public AutostartTests()
    {
        var xml = $"<domain><name>vm</name><uuid>{Uuid}</uuid><devices>{DiskXml("vda", Disks[0])}</devices></domain>";
        First.Libvirt.Define(site.Render(First, DomainXml.Parse(xml)));
        site.Step(First, DefinitionAction.Register);
        site.Start(First);
    }

    GuestHost First => site.World.Source;

    GuestHost Second => site.World.Spm;

    public void Dispose() => site.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_failover_keeps_the_flag_that_the_running_guest_had(bool hasFlag)
    {
        SetFlag(hasFlag);
        site.Fence(First);

        var started = StartOnSecond();

        Assert.Equal((hasFlag, hasFlag), (Second.Folder.HasAutostart("vm"), started.Autostart));
        Assert.Equal(hasFlag ? 1 : 0, started.Warnings?.Count ?? 0);
        Assert.All(started.Warnings ?? [], warning => Assert.Contains("'virsh autostart vm --disable'", warning));
        site.Wait(10);
        Assert.Equal(hasFlag, site.Stored()!.Autostart);
    }

    [Fact]
    public void The_start_of_a_stopped_guest_on_another_host_says_that_the_flag_stays_behind()
    {
        SetFlag(true);
        site.Stop(First);

        Assert.Contains("'virsh autostart vm' on 'host1'", Assert.Single(StartOnSecond().Warnings!));

        Assert.False(Second.Folder.HasAutostart("vm"));
    }

    void SetFlag(bool hasFlag)
    {
        if (hasFlag)
        {
            First.Libvirt.EnableAutostartAsync(Guid.Parse(Uuid)).Wait();
        }
        site.Wait(10);
    }

    DefinitionReply StartOnSecond() => site.World.Await(Second.CallAsync(node =>
    {
        Second.Libvirt.Hook = async domain =>
        {
            var reply = await node.Libvirt!.HookAsync(new("prepare", $"{domain.Root}"));
            await node.Definitions!.StepAsync(new(reply.Next!.Value, Uuid, $"{domain.Root}"));
        };
        return node.Definitions!.StartAsync("vm");
    }));
}
