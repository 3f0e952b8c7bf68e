using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Tests.Model;
using static OvirtSpm.Guests.Tests.Model.GuestSite;

namespace OvirtSpm.Guests.Tests;

/// <summary>H34: the definition on a guest's own host follows the pool's, and no edit there is lost in silence.</summary>
public sealed class NewestDefinitionTests
{
    [Theory]
    [InlineData(true, "revised")]
    [InlineData(false, "")]
    public void H34_a_host_that_receives_guests_takes_a_revision_from_elsewhere_by_itself(bool receives, string description)
    {
        using var model = new RestartModel(isMarked: false, prepare: world => world.Source.ReceivesGuests = receives);

        model.Site.Step(model.Other, new Register("vm", Xml("revised", Disks[0])));
        model.Pass(60);

        Assert.Equal(description, (string?)DefinedOn(model.Home)!.Root.Element("description"));
        Assert.Empty(model.Warnings(ProblemCode.Guest));
    }

    [Fact]
    public void H34_edits_of_an_earlier_revision_stay_and_are_reported_until_a_file_has_them()
    {
        using var model = new RestartModel(isMarked: false);
        model.Site.Step(model.Other, new Register("vm", Xml("revised", Disks[0])));
        model.Home.Libvirt.Define(PortableXml.Edit(DefinedOn(model.Home)!, copy => copy.Root.SetElementValue("title", "mine")));

        model.Pass(60);

        Assert.Equal("mine", (string?)DefinedOn(model.Home)!.Root.Element("title"));
        Assert.Contains("'spm guest register vm --file FILE'", Assert.Single(model.Warnings(ProblemCode.Guest)).Text);
        Assert.True(model.Await(model.Home, node => node.Definitions!.StepAsync("vm", new RecordStep.SaveEdits())).Record.HasEdits);

        var file = PortableXml.Edit(DomainXml.Parse(model.Home.Folder.Read("vm.xml")!), copy => copy.Root.SetElementValue("title", "mine"));
        model.Site.Step(model.Home, new Register("vm", $"{file.Root}"));
        model.Pass(10);
        Assert.Empty(model.Warnings(ProblemCode.Guest));
    }

    [Fact]
    public void H34_the_host_that_runs_a_guest_has_it_defined()
    {
        using var model = new RestartModel(isMarked: false, prepare: world => world.Source.ReceivesGuests = false);

        model.Home.Libvirt.Undefine("vm");
        model.Pass(20);
        model.Stop(model.Home);

        model.Site.Boot(model.Home, DefinedOn(model.Home)!);
        Assert.Equal([model.Home.Name], model.RunsOn);
    }
}
