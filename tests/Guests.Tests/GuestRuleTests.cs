using System.Text;
using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Runs;
using OvirtSpm.Guests.Store;
using OvirtSpm.Guests.Tests.Model;
using static OvirtSpm.Guests.Tests.Model.GuestSite;

namespace OvirtSpm.Guests.Tests;

/// <summary>The cases of H10 to H17 that the random walks do not reach, and the messages. The guest last ran on host A.</summary>
public sealed class GuestRuleTests : IDisposable
{
    readonly GuestSite site = new();

    public GuestRuleTests()
    {
        A.Libvirt.Define(site.Render(A, DomainXml.Parse(Xml("first", Disks[0], "<os><nvram template='/usr/share/plain.fd'/></os>"))));
        SetFirmware(A, "old");
        site.Step(A, new Register("vm"));
    }

    GuestHost A => site.World.Source;

    GuestHost B => site.World.Spm;

    public void Dispose() => site.Dispose();

    [Fact]
    public void H10_a_definition_without_pool_disks_does_not_start_under_a_registered_UUID()
    {
        site.Step(B, new Find("vm"));
        var xml = $"<domain><name>other</name><uuid>{Uuid}</uuid></domain>";
        Assert.Contains("spm guest start vm", Assert.Throws<Refusal>(() => B.Folder.RefuseRegistered(DomainXml.Parse(xml))).Message);
        B.Folder.RefuseRegistered(DomainXml.Parse(xml.Replace(Uuid, $"{Guid.AllBitsSet}")));
    }

    [Fact]
    public void H10_the_last_disk_of_a_run_stays_attached_until_the_guest_has_another()
    {
        site.Start(A);
        Assert.False(site.TryUnplug(A, Disks[0]));
        site.Plug(A, "vdb", Disks[1]);
        Assert.True(site.TryUnplug(A, Disks[0]));
        Assert.Equal([Guid.Parse(Disks[1])], site.Stored()!.RunDisks);
    }

    [Fact]
    public void A_leftover_definition_with_the_name_of_a_guest_is_refused_with_the_command_that_removes_it()
    {
        B.Libvirt.Define(DomainXml.Parse($"<domain><name>vm</name><uuid>{Guid.AllBitsSet}</uuid></domain>"));
        Assert.Contains($"virsh undefine {Guid.AllBitsSet}", Assert.Throws<Refusal>(() => site.Step(B, new Define("vm"))).Message);

        B.Libvirt.Undefine("vm");
        site.Start(B);
    }

    [Fact]
    public void A_registration_warns_of_a_path_that_is_in_no_domain()
    {
        var edited = DomainXml.Parse($"{DefinedOn(A)!.Root}");
        edited.Disks[0].Element.SetAttributeValue("type", "block");
        edited.Disks[0].Element.Element("source")!.ReplaceAll(new XAttribute("dev", $"/run/spm/disks/typo.{Guid.AllBitsSet}"));
        A.Libvirt.Define(DomainXml.Parse($"{edited.Root}"));

        Assert.Contains(site.Step(A, new Register("vm")).Guest!.Warnings!, warning => warning.Contains("is in no domain"));
    }

    [Fact]
    public void H12_a_migration_keeps_the_unsaved_edits_of_its_destination()
    {
        site.Step(B, new Define("vm"));
        B.Libvirt.Define(DomainXml.Parse($"{DefinedOn(B)!.Root}".Replace("first", "edited")));
        site.Start(A);
        site.Wait(40);

        site.Step(B, new Arrive("vm", $"{DefinedOn(A)!.Root}"));

        Assert.Contains(KeptOn(B), archive => $"{archive.Definition.Root}".Contains("edited"));
    }

    [Fact]
    public void A_guest_whose_disk_was_exchanged_on_another_host_is_still_listed_as_running()
    {
        site.Start(A);
        site.Step(B, new Register("vm", Xml("other disk", Disks[1])));
        Assert.Equal(DefinitionReply.Running, Assert.Single(site.World.Await(B.CallAsync(node => node.Definitions!.ListAsync()))).State);
    }

    [Theory]
    [InlineData(true, "old")]
    [InlineData(false, null)]
    public void H11_another_template_needs_a_registration_which_keeps_the_former_variables(bool isLastHost, string? expected)
    {
        var host = isLastHost ? A : B;
        site.Step(host, new Define("vm"));
        host.Libvirt.Define(DomainXml.Parse($"{DefinedOn(host)!.Root}".Replace("plain.fd", "keys.fd")));
        Assert.Contains("spm guest register vm", Assert.Throws<Refusal>(() => site.Start(host)).Message);
        Assert.Contains("UEFI variables", site.Step(host, new Register("vm")).Guest!.Warnings![0]);
        Assert.Contains(KeptOn(host), archive => archive.Firmware.HasNvram);

        // Host A still has the file of the former template.
        site.Start(A);
        AssertFirmware(A, expected, "old");
    }

    [Fact]
    public void H11_a_run_with_the_former_template_does_not_save_its_variables()
    {
        site.Start(A);
        site.Step(B, new Find("vm"));
        site.Step(B, new Register("vm", B.Folder.Read("vm.xml")!.Replace("plain.fd", "keys.fd")));
        SetFirmware(A, "new");
        site.Stop(A);
        site.Start(A);
        AssertFirmware(A, null, "new");
    }

    [Fact]
    public void H11_registering_on_the_last_host_stores_changed_files_and_a_kept_state_can_return()
    {
        SetFirmware(A, "new");
        site.Step(A, new Register("vm"));
        Assert.Equal("new", StoredNvram());
        SetFirmware(A, Encoding.UTF8.GetString(Assert.Single(KeptOn(A)).Firmware.Files[FirmwareState.Nvram]));
        site.Step(A, new Register("vm"));
        Assert.Equal("old", StoredNvram());
    }

    [Fact]
    public void H11_guests_that_change_hosts_in_order_keep_nothing_and_an_interrupted_run_is_reported()
    {
        foreach (var (round, host) in new[] { A, B, A, B }.Index())
        {
            Assert.Empty(site.Start(host).Warnings!);
            SetFirmware(host, $"{round}");
            site.Stop(host);
        }
        Assert.Empty(KeptOn(A).Concat(KeptOn(B)));
        site.Start(A);
        site.Fence(A);
        Assert.Contains("'host2' was interrupted", Assert.Single(site.Start(B).Warnings!));
    }

    [Fact]
    public void H11_the_run_file_of_an_earlier_release_matches_nothing()
    {
        var json = System.Text.Json.Nodes.JsonNode.Parse(A.Folder.Read($".{Uuid}.run")!)!.AsObject();
        Assert.True(json.Remove("exchanged") && json.Remove("notes"));
        A.Folder.Write($".{Uuid}.run", $"{json}");
        site.Start(B);
        SetFirmware(B, "new");
        site.Stop(B);
        Assert.Contains("/kept/vm.", site.Start(A).Warnings![0]);
        AssertFirmware(A, "new", "new");
    }

    [Fact]
    public void H11_a_guest_neither_starts_nor_registers_with_the_NVRAM_file_of_another()
    {
        A.Libvirt.Define(DomainXml.Parse($"<domain><name>renamed</name><uuid>{Guid.AllBitsSet}</uuid>"
            + "<os><nvram>/var/lib/libvirt/qemu/nvram/vm_VARS.fd</nvram></os></domain>"));
        SetFirmware(A, "of the other guest");
        Assert.Contains("virsh edit renamed", Assert.Throws<Refusal>(() => site.Start(A)).Message);
        Assert.Contains("virsh edit renamed", Assert.Throws<Refusal>(() => site.Step(A, new Register("vm"))).Message);
        Assert.Equal("old", StoredNvram());
        Assert.Contains(site.Step(A, new Unregister("vm")).Guest!.Warnings!, warning => warning.Contains("same NVRAM file"));
        Assert.Equal("of the other guest", FirmwareOf(A)[0]);
    }

    [Fact]
    public void H11_a_rollback_leaves_the_NVRAM_file_of_a_guest_that_once_had_the_name()
    {
        const string Own = "/var/lib/libvirt/qemu/nvram/former_VARS.fd";
        var backup = site.Step(A, new Export("vm")).Data!;
        site.Step(A, new Register("vm", Xml("first", Disks[0], $"<os><nvram template='/usr/share/plain.fd'>{Own}</nvram></os>")));
        A.Libvirt.Define(DomainXml.Parse($"<domain><name>renamed</name><uuid>{Guid.AllBitsSet}</uuid>"
            + "<os><nvram>/var/lib/libvirt/qemu/nvram/vm_VARS.fd</nvram></os></domain>"));
        SetFirmware(A, "of the other guest");

        site.Step(A, new BeginRollback(Uuid, backup));
        site.Step(A, new EndRollback(Uuid, backup));
        site.Start(A);

        Assert.Equal(("old", "of the other guest"), (File.ReadAllText(A.Folder.Root + Own), FirmwareOf(A)[0]));
    }

    [Fact]
    public void H12_a_guest_that_was_renamed_in_libvirt_gets_its_newest_firmware_state_when_it_is_unregistered()
    {
        site.Start(B);
        SetFirmware(B, "new");
        site.Stop(B);
        var renamed = $"{DefinedOn(A)!.Root}".Replace("<name>vm<", "<name>shop<")
            .Replace("plain.fd\" />", "plain.fd\">/var/lib/libvirt/qemu/nvram/vm_VARS.fd</nvram>");
        A.Libvirt.Undefine("vm");
        A.Libvirt.Define(DomainXml.Parse(renamed));
        site.Step(A, new Unregister("vm"));
        AssertFirmware(A, "new", "new");
    }

    [Theory]
    [InlineData("<os firmware='efi'/>")]
    [InlineData("<os><nvram template='/usr/share/plain.fd'/></os>")]
    public void H12_a_guest_that_is_renamed_after_it_was_unregistered_keeps_its_UEFI_variables(string os)
    {
        site.Step(A, new Register("vm", Xml("first", Disks[0], os)));
        site.Unregister(B);
        var renamed = DomainXml.Parse($"{DefinedOn(B)!.Root}".Replace("<name>vm<", "<name>shop<"));
        B.Libvirt.Undefine("vm");
        B.Libvirt.Define(renamed);

        site.Step(B, new Register("shop"));

        Assert.Equal("old", StoredNvram());
    }

    [Fact]
    public void H12_a_guest_whose_name_is_the_id_of_a_running_domain_is_not_taken_for_that_domain()
    {
        const string Name = ScriptedLibvirt.RunningId;
        var uuid = $"{Guid.AllBitsSet}";
        var xml = Xml("digits", Disks[1]).Replace("<name>vm<", $"<name>{Name}<").Replace(Uuid, uuid);
        var nvram = $"{B.Folder.Root}/var/lib/libvirt/qemu/nvram/{Name}_VARS.fd";
        B.Libvirt.Define(site.Render(B, DomainXml.Parse(xml)));
        ScriptedLibvirt.Write(nvram, "own");
        site.Step(B, new Register(uuid));
        File.Delete(nvram);
        site.Start(B);

        var warnings = site.Step(B, new Unregister(Name)).Guest!.Warnings;

        Assert.Empty(warnings!);
        Assert.Equal("own", File.ReadAllText(nvram));
        Assert.Null(PortableXml.RevisionOf(B.Libvirt.Defined.Single(domain => domain.Name == Name)));
    }

    [Fact]
    public void H12_nothing_is_replaced_if_no_copy_can_be_kept()
    {
        SetFirmware(B, "other");
        B.Folder.Write("kept", "not a directory");
        Assert.Contains("no copy", Assert.Throws<Refusal>(() => site.Start(B)).Message);
        Assert.Contains("no copy", Assert.Throws<Refusal>(() => site.Step(B, new Unregister("vm"))).Message);
        AssertFirmware(B, "other", "other");
        Assert.Equal("old", StoredNvram());
    }

    [Fact]
    public void H13_only_the_host_whose_run_left_the_disks_as_they_are_claims_the_last_run()
    {
        // The other disks are empty qcow2 images, which have no version.
        var raw = $"{Guid.AllBitsSet}";
        site.World.Await(B.CallAsync(node => node.AskAsync(new CreateVolumeRequest(raw, Image: raw, 1 << 20, "raw", null))));
        site.Step(A, new Register("vm", Xml("raw", raw)));
        var question = new RanLast(Uuid, [raw]);
        GuestHost[] Claimants() => Array.FindAll(site.World.Hosts, host => site.Step(host, question).RanLast == true);

        foreach (var host in new[] { A, B, A })
        {
            site.Start(host);
            // The node marks a run through virsh once its QEMU answers.
            var record = $"{host.SavedFolder}/{Uuid}.json";
            File.WriteAllText(record, File.ReadAllText(record).Replace("\"IsMarked\":false", "\"IsMarked\":true"));
            site.Stop(host);
            Assert.Equal([host], Claimants());
        }

        site.Step(B, new Define("vm"));
        site.Prepare(B, DefinedOn(B)!);
        site.Release(B);
        Assert.Empty(Claimants());
    }

    [Fact]
    public void H15_a_saved_guest_uses_the_disks_that_it_was_saved_with()
    {
        var saved = site.Render(B, DomainXml.Parse(Xml("saved", Disks[1])));
        ScriptedLibvirt.Write($"{B.Folder.Root}/var/lib/libvirt/qemu/save/vm.save", $"LibvirtQemudSave\0\0{saved.Root}\0</domain>");
        var user = Assert.Single(site.Step(B, new Users("vm")).Users!);
        Assert.Equal((GuestUserReply.Saved, "host2"), (user.Libvirt, user.Host));
        Assert.Equal(Disks[..2], user.Disks.Select(disk => disk.Volume));
    }

    [Fact]
    public void H16_a_copy_of_an_earlier_revision_is_refused_unless_it_changes_nothing()
    {
        var copy = A.Folder.Read("vm.xml")!;
        site.Step(A, new Register("vm", copy.Replace("first", "second")));
        site.Step(A, new Register("vm", copy.Replace("first", "second")));
        Assert.Contains("older than the pool's", Assert.Throws<Refusal>(() => site.Step(A, new Register("vm", copy))).Message);
        Assert.Equal("vm", Assert.Single(A.Libvirt.Defined).Name);
    }

    [Fact]
    public void A_disk_is_detached_from_a_guest_that_runs_beside_an_outdated_definition()
    {
        var xml = A.Folder.Read("vm.xml")!.Replace("</devices>", $"{DiskXml("vdb", Disks[1])}</devices>");
        site.Step(B, new Register("vm", xml));
        site.Step(A, new Find("vm"));
        site.Boot(A, DomainXml.Parse(A.Folder.Read("vm.xml")!));

        site.World.Await(A.CallAsync(async node =>
        {
            await node.GuestParts!.Libvirt.Definitions.RefreshAsync("vm");
            return node;
        }));
        A.Libvirt.Define(PortableXml.Edit(DefinedOn(A)!, copy => PortableXml.SetDisk(copy, "vdb", null)));
        site.Step(A, new SetDisk("vm", ["vdb"]));

        Assert.Equal("vda", Assert.Single(DomainXml.Parse(site.Stored()!.Xml).Disks).Target);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("<watchdog model='i6300esb'/>", false)]
    public void The_controller_that_libvirt_adds_for_a_disk_is_registered_unless_there_are_other_edits(string edit, bool isRegistered)
    {
        site.Step(A, new Define("vm"));
        var devices = $"<devices>{DiskXml("sda", Disks[1])}<controller type='scsi' index='0'/>{edit}";
        A.Libvirt.Define(site.Render(A, DomainXml.Parse($"{DefinedOn(A)!.Root}".Replace("<devices>", devices))));

        site.Step(A, new SetDisk("vm", ["sda"]));

        Assert.Equal(2, DomainXml.Parse(site.Stored()!.Xml).Disks.Count());
        Assert.Equal(isRegistered, site.Stored()!.Xml.Contains("<controller"));
        Assert.DoesNotContain("watchdog", site.Stored()!.Xml);
    }

    [Fact]
    public void An_unsaved_edit_of_a_controller_is_not_registered_with_a_disk()
    {
        const string Controller = "<controller type=\"scsi\" index=\"0\"";
        site.Step(A, new Register("vm", A.Folder.Read("vm.xml")!.Replace("</devices>", $"{Controller}/></devices>")));
        var edited = $"{DefinedOn(A)!.Root}".Replace(Controller, $"{DiskXml("sda", Disks[1])}{Controller} model='virtio-scsi'");
        A.Libvirt.Define(site.Render(A, DomainXml.Parse(edited)));

        site.Step(A, new SetDisk("vm", ["sda"]));

        Assert.Equal(2, DomainXml.Parse(site.Stored()!.Xml).Disks.Count());
        Assert.DoesNotContain("virtio-scsi", site.Stored()!.Xml);
    }

    [Theory]
    [InlineData("block", null)]
    [InlineData("file", "native")]
    public void Native_AIO_does_not_follow_a_disk_that_has_left_its_device(string type, string? expected)
    {
        var xml = Xml("", Disks[0]).Replace("<disk ", $"<disk type='{type}' ").Replace("<driver ", "<driver io='native' ");
        Assert.Equal(expected, site.Render(A, DomainXml.Parse(xml)).Disks[0].Driver("io"));
    }

    [Fact]
    public void An_export_has_a_disk_that_only_the_running_guest_has()
    {
        site.Start(A);
        A.Libvirt.Run(site.Render(A, PortableXml.Edit(A.Libvirt.Running!, copy =>
            copy.Root.Element("devices")!.Add(XElement.Parse(DiskXml("vdb", Disks[1]))))));
        var archive = GuestArchive.Read(site.Step(A, new Export("vm")).Data);
        Assert.Equal(Disks[..2], RunDisks.Of(archive.Definition).Select(id => $"{id}"));
    }

    [Fact]
    public void A_rollback_needs_a_stopped_guest_and_blocks_starts_and_moves_until_it_ends()
    {
        var backup = site.Step(A, new Export("vm")).Data!;
        DefinitionReply Send(GuestHost host, DefinitionStep step) => site.Step(host, step).Guest!;
        site.Start(A);
        SetFirmware(A, "new");
        Assert.All(site.World.Hosts, host => Assert.Throws<Refusal>(() => Send(host, new BeginRollback(Uuid, backup))));
        site.Stop(A);
        var (kept, run) = (Assert.Single(Send(B, new BeginRollback(Uuid, backup)).Kept!), site.Stored()!.Run);
        Assert.Equal((kept, run), (Assert.Single(Send(B, new BeginRollback(Uuid, backup)).Kept!), site.Stored()!.Run));
        Assert.Contains("--in-place", Assert.Throws<Refusal>(() => site.Boot(A, DefinedOn(A)!)).Message);
        Assert.Contains("--in-place", Assert.Throws<Refusal>(() => Send(A, new Leave(Uuid))).Message);
        Assert.StartsWith("2-", Send(B, new EndRollback(Uuid, backup)).Revision);
        site.Start(A);
        AssertFirmware(A, "old", "old");
    }

    [Fact]
    public void A_guest_is_not_unregistered_until_its_rollback_is_complete()
    {
        var backup = site.Step(A, new Export("vm")).Data!;
        site.Step(A, new BeginRollback(Uuid, backup));
        Assert.Contains("vm --in-place", Assert.Throws<Refusal>(() => site.Step(A, new Unregister("vm"))).Message);
        Assert.Throws<Refusal>(() => site.Boot(A, DefinedOn(A)!));

        site.Step(A, new BeginRollback(Uuid, backup));
        site.Step(A, new EndRollback(Uuid, backup));

        Assert.Empty(site.Step(A, new Unregister("vm")).Guest!.Warnings!);
    }

    [Fact]
    public void Without_its_backup_a_rollback_is_given_up_by_force_and_the_guest_keeps_its_firmware_state()
    {
        site.Step(A, new BeginRollback(Uuid, site.Step(A, new Export("vm")).Data!));

        var removed = site.Unregister(B, force: true);

        Assert.Contains("is not complete", Assert.Single(removed.Warnings!));
        site.Step(B, new Register("vm"));
        site.Start(B);
        AssertFirmware(B, "old", "old");
    }

    [Fact]
    public void After_a_rollback_the_kept_firmware_state_returns_when_it_is_put_back_and_registered()
    {
        var backup = site.Step(A, new Export("vm")).Data!;
        site.Start(A);
        SetFirmware(A, "new");
        site.Stop(A);
        site.Step(A, new BeginRollback(Uuid, backup));
        site.Step(A, new EndRollback(Uuid, backup));
        site.Step(A, new Define("vm"));
        AssertFirmware(A, "old", "old");

        SetFirmware(A, "new");
        site.Step(A, new Register("vm"));

        Assert.Equal("new", StoredNvram());
    }

    [Fact]
    public void The_encryption_of_a_disk_stays_in_its_record_and_in_each_definition()
    {
        var xml = Xml("encrypted", Disks[0], "<os><nvram template='/usr/share/plain.fd'/></os>")
            .Replace($"{Disks[0]}'/>", $"{Disks[0]}'><encryption format='luks'/></source>");
        site.Step(A, new Register("vm", $"{site.Render(A, DomainXml.Parse(xml)).Root}"));
        site.Step(B, new Define("vm"));
        Assert.Single(DomainXml.Parse(site.Stored()!.Xml).Root.Descendants("encryption"));
        Assert.Single(DefinedOn(B)!.Root.Descendants("encryption"));
    }

    static void AssertFirmware(GuestHost host, string? nvram, string? tpm) =>
        Assert.Equal((nvram, tpm), (FirmwareOf(host)[0], FirmwareOf(host)[1]));

    static void SetFirmware(GuestHost host, string content) => Array.ForEach(FilesOf(host), file => ScriptedLibvirt.Write(file, content));

    string StoredNvram() => Encoding.UTF8.GetString(FirmwareState.Of(site.Stored()!).Files[FirmwareState.Nvram]);
}
