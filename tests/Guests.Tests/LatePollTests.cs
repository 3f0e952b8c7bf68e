using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Saves;
using OvirtSpm.Guests.Tests.Model;
using OvirtSpm.Monitor.Guests;

namespace OvirtSpm.Guests.Tests;

/// <summary>The node follows a guest's poll only after a while, and the guest may have stopped by then.</summary>
public sealed class LatePollTests : IDisposable
{
    static readonly Guid Guest = Guid.Parse(GuestSite.Uuid);

    readonly GuestSite site = new(GuestWorld.Started(1, world => world.Source.FollowsLibvirt = true));
    readonly SavedGuests saved;

    public LatePollTests()
    {
        saved = new SavedGuests(Disks.Host, Host.SavedFolder);
        Host.Libvirt.Define(site.Render(Host, DomainXml.Parse(GuestSite.Xml("", GuestSite.Disks[0]))));
        site.Hook(Host, "prepare", $"{GuestSite.DefinedOn(Host)!.Root}");
        Host.Libvirt.Run(GuestSite.DefinedOn(Host)!);
        Host.Qemu = new ScriptedQemu(site.World, Host, "paused");
        site.World.RunUntil(() => Disks.Host.Guests.At(LibvirtAddress.Of(Guest)).Watch!.State.Connected, "the first poll");
    }

    GuestHost Host => site.World.Source;

    AttachmentService Disks => Host.Attachments!;

    public void Dispose() => site.Dispose();

    [Fact]
    public void G7_a_poll_keeps_what_the_stop_of_its_guest_has_recorded()
    {
        // The hook's release call has recorded the run and an external snapshot, but has not yet ended the attachments.
        Host.Libvirt.Exit();
        Host.FollowsLibvirt = false;
        Disks.List.Update(Disks.List.All, one => one with { IsCovered = true });
        EndRun();
        var record = File.ReadAllText(saved.Runs.PathOf(Guest));

        FollowPoll();

        Assert.Equal(record, File.ReadAllText(saved.Runs.PathOf(Guest)));
        Assert.True(Assert.Single(Disks.List.All).IsCovered);
    }

    [Fact]
    public void G7_a_poll_begins_a_run_for_a_running_guest_that_has_none()
    {
        var last = EndRun();

        FollowPoll();

        var run = saved.Runs.Read(Guest)!;
        Assert.NotEqual(last.Id, run.Id);
        Assert.Equal((false, true), (run.HasEnded, run.IsMarked));
    }

    SavedRun EndRun()
    {
        var run = site.World.Await(Host.CallAsync(async _ =>
        {
            await saved.EndAsync(Guest, Disks.List.All);
            return saved.Runs.Read(Guest)!;
        }));
        Assert.True(run.HasEnded);
        return run;
    }

    void FollowPoll()
    {
        Host.Process.Post(() => _ = Host.Service!.GuestParts!.Libvirt.RunAsync(default));
        site.Wait(1);
    }
}
