using OvirtSpm.Guests.Runs;
using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests.Restarts;

/// <summary>A registered guest is saved on its host.</summary>
public sealed class SavedGuestTests : IDisposable
{
    readonly RestartModel model = new();

    bool HasSaveFile => model.Home.Folder.HasManagedSave("vm");

    public void Dispose() => model.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void G7_a_saved_guest_is_listed_as_that_and_starts_on_no_other_host(bool isHostAway)
    {
        model.Site.Step(model.Other, new Define("vm"));
        model.Save(model.Home);
        if (isHostAway)
        {
            model.Home.PowerOff();
        }

        var command = Assert.Throws<Refusal>(() => model.Start(model.Other));
        var virsh = Assert.Throws<Refusal>(() => model.Site.Boot(model.Other, GuestSite.DefinedOn(model.Other)!));

        Assert.Equal(DefinitionReply.Saved, model.Listed(model.Other).State);
        Assert.Equal(GuestRequest.SavedMemory, command.Reason);
        Assert.Contains("is saved on 'host2'", virsh.Message);
        Assert.Empty(model.Other.Attachments!.List.All);
        Assert.True(HasSaveFile);
    }

    [Fact]
    public void A_forced_start_on_another_host_deletes_the_save_file()
    {
        model.Save(model.Home);

        model.Start(model.Other, force: true);

        Assert.Equal(["host1"], model.RunsOn);
        Assert.False(HasSaveFile);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Memory_that_was_discarded_while_its_host_was_away_is_deleted_on_its_return(bool runsMeanwhile)
    {
        model.Save(model.Home);
        model.Home.PowerOff();

        Assert.Contains("'host2' has not deleted the file", Assert.Single(model.DiscardMemory(model.Other).Warnings!));
        Assert.Equal(DefinitionReply.Stopped, model.Listed(model.Other).State);
        if (runsMeanwhile)
        {
            model.Start(model.Other);
            model.Stop(model.Other);
        }
        model.Home.PowerOn();
        model.Pass(120);

        Assert.False(HasSaveFile);
        Assert.Equal(DefinitionReply.Stopped, model.Listed(model.Home).State);
    }

    [Fact]
    public void A_start_elsewhere_works_directly_after_libvirt_has_removed_the_save_file()
    {
        model.Save(model.Home);
        model.Home.Libvirt.DeleteSave("vm");

        model.Start(model.Other);

        Assert.Equal(["host1"], model.RunsOn);
    }

    [Fact]
    public void The_record_follows_a_save_file_that_it_does_not_know_and_its_removal()
    {
        model.Stop(model.Home);

        ScriptedLibvirt.Write(model.Home.Libvirt.SaveFileOf("vm"), "");
        model.Pass(10);
        Assert.Equal(DefinitionReply.Saved, model.Listed(model.Other).State);

        model.Home.Libvirt.DeleteSave("vm");
        model.Pass(10);
        Assert.Equal(DefinitionReply.Stopped, model.Listed(model.Other).State);
    }

    [Fact]
    public void G7_a_guest_that_was_saved_into_a_file_boots_nowhere_until_its_memory_is_discarded()
    {
        model.End(model.Home, RunEnd.Saved);
        model.Pass(10);

        Assert.Contains("'virsh restore FILE'", Assert.Throws<Refusal>(() => model.Start(model.Home)).Message);
        Assert.Equal(GuestRequest.SavedMemory, Assert.Throws<Refusal>(() => model.Start(model.Other)).Reason);
        Assert.Throws<Refusal>(() => model.Site.Boot(model.Home, GuestSite.DefinedOn(model.Home)!));
        model.DiscardMemory(model.Other);
        model.Start(model.Home);

        Assert.Equal(["host2"], model.RunsOn);
    }

    [Fact]
    public void G7_autostart_does_not_boot_a_guest_that_was_saved_into_a_file()
    {
        model.Set(model.Home, new(Autostart: true));
        model.End(model.Home, RunEnd.Saved);
        model.Pass(10);

        model.Home.PowerOff();
        model.Home.PowerOn();
        model.Pass(200);

        Assert.Empty(model.RunsOn);
        Assert.Contains("'virsh restore FILE' on 'host2'", model.WhyDown());
        model.DiscardMemory(model.Other);
        model.Pass(60);
        Assert.Equal(["host2"], model.RunsOn);
    }
}
