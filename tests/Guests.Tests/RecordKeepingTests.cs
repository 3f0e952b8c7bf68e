using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Tests.Model;
using static OvirtSpm.Guests.Tests.Model.GuestSite;

namespace OvirtSpm.Guests.Tests;

/// <summary>H33: only a deletion or force costs a guest the snapshots in its record, or those of libvirt.</summary>
public sealed class RecordKeepingTests : IDisposable
{
    readonly RestartModel model = new(isMarked: false);

    public RecordKeepingTests()
    {
        ScriptedLibvirt.Write(FilesOf(Home)[1], "old keys");
        Step(new RecordStep.PutSnapshot("good", new Dictionary<string, DateTimeOffset> { [Disks[0]] = DateTimeOffset.UnixEpoch }));
        ScriptedLibvirt.Write(FilesOf(Home)[1], "new keys");
    }

    GuestHost Home => model.Home;

    GuestSite Site => model.Site;

    IEnumerable<string> Snapshots => (Site.Stored()!.Snapshots ?? []).Select(one => one.Entry.Name);

    public void Dispose() => model.Dispose();

    [Fact]
    public void H33_a_guest_with_snapshots_is_unregistered_only_by_force_which_keeps_their_firmware_state_in_files()
    {
        model.Stop(Home);

        Assert.Contains("'spm snapshot delete --guest vm good'", Assert.Throws<Refusal>(() => Site.Unregister(Home)).Message);
        Assert.Equal(["good"], Snapshots);
        Site.Unregister(Home, force: true);

        Assert.Contains("old keys"u8.ToArray(), KeptOn(Home).SelectMany(archive => archive.Firmware.Files.Values));
    }

    [Fact]
    public void The_entry_of_a_snapshot_that_was_taken_again_is_not_dropped_for_its_predecessor()
    {
        Step(new RecordStep.DropSnapshot("good", new Dictionary<string, DateTimeOffset> { [Disks[0]] = DateTimeOffset.MinValue }));
        Assert.Equal(["good"], Snapshots);

        Step(new RecordStep.DropSnapshot("good", Site.Stored()!.Snapshots![0].Entry.Disks));
        Assert.Empty(Snapshots);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_rename_keeps_the_snapshots_even_if_it_is_interrupted(bool isInterrupted)
    {
        model.Stop(Home);
        var renamed = PortableXml.Edit(DefinedOn(Home)!, copy => copy.Root.SetElementValue("name", "shop"));
        Home.Libvirt.Undefine("vm");
        Home.Libvirt.Define(renamed);
        Site.MoveRecordToFirstHalf();
        if (isInterrupted)
        {
            // The guest is unregistered by the time that libvirt is asked for it under its new name again.
            var asked = 0;
            Home.Libvirt.BeforeRead = guest =>
            {
                if (guest == "shop" && ++asked == 2)
                {
                    throw Refusal.Unavailable("libvirt hangs.");
                }
            };
            Assert.Throws<Refusal>(() => Site.Step(Home, new Register("shop")));
            Assert.Null(Site.Stored());
            Home.Libvirt.BeforeRead = _ => { };
        }

        Site.Step(Home, new Register("shop"));

        Assert.Equal(["good"], Snapshots);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void H32_a_guest_with_an_external_snapshot_starts_on_its_own_host_as_advised(bool isRevised)
    {
        AddExternalSnapshot();
        if (isRevised)
        {
            Site.Step(model.Other, new Register("vm", Xml("revised", Disks[0])));
        }
        var advice = Assert.Throws<Refusal>(() => model.Start(model.Other)).Message;
        Assert.Contains("'spm guest start vm' and then 'virsh blockcommit vm /backup/vm.overlay ", advice);

        model.Start(Home);

        Assert.Equal("/backup/vm.overlay", Home.Libvirt.Running!.Disks[0].Layers[0].Path);
        Assert.Equal([Guid.Parse(Disks[0])], Site.Stored()!.RunDisks);
        Assert.Equal(["good"], Snapshots);
    }

    [Fact]
    public void H32_an_external_snapshot_that_was_given_up_does_not_start_through_virsh()
    {
        AddExternalSnapshot();
        model.Start(model.Other, force: true);
        model.Stop(model.Other);

        Assert.Contains("none of its registered disks", Assert.Throws<Refusal>(() => Site.Boot(Home, DefinedOn(Home)!)).Message);
    }

    [Fact]
    public void H32_an_external_snapshot_on_a_disk_that_the_guest_has_lost_is_left_behind_as_advised()
    {
        AddExternalSnapshot();
        Site.Step(model.Other, new Register("vm", Xml("", Disks[1])));
        Assert.Contains($"'virsh detach-disk {Uuid} vda --config'", Assert.Throws<Refusal>(() => model.Start(Home)).Message);

        Home.Libvirt.Define(PortableXml.Edit(DefinedOn(Home)!, copy => copy.Disks[0].Element.Remove()));
        model.Start(Home);

        Assert.Equal([Guid.Parse(Disks[1])], Site.Stored()!.RunDisks);
    }

    [Fact]
    public void H32_a_guest_starts_on_any_host_once_its_drive_outside_the_pool_is_imported()
    {
        var before = DefinedOn(Home)!;
        DomainXml With(string drive) => PortableXml.Edit(before, copy => copy.Root.Element("devices")!.Add(XElement.Parse(drive)));
        Home.Libvirt.Define(With("<disk type='file' device='disk'><source file='/srv/data.img'/><target dev='vdb'/></disk>"));
        model.Stop(Home);
        Assert.Contains("'spm guest import vm'", Assert.Throws<Refusal>(() => model.Start(model.Other)).Message);

        Home.Libvirt.Define(Site.Render(Home, With(DiskXml("vdb", Disks[1]))));
        Site.Step(Home, new Register("vm"));
        model.Start(model.Other);

        Assert.Equal(["host1"], model.RunsOn);
    }

    [Fact]
    public void A_start_on_the_host_that_has_the_only_firmware_state_stores_it_as_advised()
    {
        using var site = new GuestSite();
        var (first, second) = (site.World.Spm, site.World.Source);
        ScriptedLibvirt.Write(FilesOf(second)[1], "keys");
        first.Libvirt.Define(site.Render(first, DomainXml.Parse(Xml("", Disks[0]))));
        Assert.Contains("'spm guest start vm --on HOST'", Assert.Single(site.Step(first, new Register("vm")).Guest!.Warnings!));

        site.Start(second);

        Assert.Contains("keys"u8.ToArray(), FirmwareState.Of(site.Stored()!).Files.Values);
    }

    [Theory]
    [InlineData("snapshot")]
    [InlineData("checkpoint")]
    public void H34_libvirts_snapshots_and_checkpoints_go_with_a_deletion_but_not_with_a_leftover(string kind)
    {
        var file = $"{Home.Folder.Root}/var/lib/libvirt/qemu/{kind}/vm/before.xml";
        ScriptedLibvirt.Write(file, "");
        model.Stop(Home);
        model.Start(model.Other);
        model.Stop(model.Other);
        model.Pass(200);
        Assert.NotNull(DefinedOn(Home));

        Step(new RecordStep.Block("spm guest delete vm"));
        Step(new RecordStep.Undefine());

        Assert.Null(DefinedOn(Home));
        Assert.False(File.Exists(file));
    }

    [Fact]
    public void The_check_before_a_deletion_finds_saved_memory_and_removes_nothing()
    {
        model.Stop(Home);
        Step(new RecordStep.CheckUndefine());
        Assert.NotNull(DefinedOn(Home));

        ScriptedLibvirt.Write(LibvirtFiles.SaveFile(Home.Folder.Root, "vm"), $"{DefinedOn(Home)!.Root}");

        Assert.Contains("is saved", Assert.Throws<Refusal>(() => Step(new RecordStep.CheckUndefine())).Message);
    }

    void Step(RecordStep step) => model.World.Await(Home.CallAsync(node => node.Definitions!.StepAsync("vm", step)));

    /// <summary>As <c>virsh snapshot-create-as --disk-only</c>, and then a stop.</summary>
    void AddExternalSnapshot()
    {
        static DomainXml Cover(DomainXml domain) => PortableXml.Edit(domain, copy =>
        {
            var drive = copy.Disks[0].Element;
            var below = new XElement("backingStore", drive.Attribute("type"), new XElement("format", new XAttribute("type", "qcow2")),
                drive.Element("source"), drive.Element("backingStore"));
            drive.Elements("backingStore").Remove();
            drive.Element("source")!.ReplaceWith(XElement.Parse("<source file='/backup/vm.overlay'/>"), below);
            drive.SetAttributeValue("type", "file");
        });

        Home.Libvirt.Define(Cover(DefinedOn(Home)!));
        Home.Libvirt.Run(Cover(Home.Libvirt.Running!));
        model.Pass(20);
        model.Stop(Home);
    }
}
