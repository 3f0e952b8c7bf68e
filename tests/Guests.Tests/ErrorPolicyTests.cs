using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.References;
using OvirtSpm.Guests.Store;
using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests;

public sealed class ErrorPolicyTests : IDisposable
{
    static readonly XName Run = XName.Get("run", MetadataEntries.RunPrefix + Guid.AllBitsSet);

    readonly LibvirtSite site = new();

    public void Dispose() => site.Dispose();

    [Theory]
    [InlineData(null, null)]
    [InlineData("enospace", null)]
    [InlineData("enospace", "stop")]
    [InlineData("report", "stop")]
    [InlineData("ignore", null)]
    [InlineData("stop", "report")]
    [InlineData("stop", "ignore")]
    public void G10_a_cold_start_is_refused_and_the_advised_command_mends_all_drives(string? writes, string? reads)
    {
        site.Ask(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 20, "raw", "logs"));
        site.Attach("logs");
        site.Libvirt.Define(WithPolicy(site.Defined, writes, reads));

        var refused = Assert.Throws<Refusal>(site.Start);

        Assert.Contains("vda, vdb", refused.Message);
        Assert.Empty(site.Attachments);
        var command = refused.Message.Split(": ")[^1].Split(' ');
        Assert.Equal(["spm", "guest", "attach"], command[..3]);
        site.Attach(new PlugDiskRequest(command[3], command[4]));
        site.Start();
        AssertStops(site.Libvirt.Running!);
    }

    [Theory]
    [InlineData("<driver error_policy='stop'/><target bus='virtio'/>")]
    [InlineData("<driver error_policy='report'/><readonly/>")]
    [InlineData("<target bus='fdc'/>")]
    public void An_element_that_stops_or_cannot_or_need_not_is_left_alone(string content) =>
        Assert.False(ErrorPolicy.NeedsCorrection(new DomainDisk(XElement.Parse($"<disk>{content}</disk>"))));

    [Fact]
    public void The_node_corrects_only_the_policy_of_the_pools_writable_disks()
    {
        const string Local = "<disk type='file'><driver type='raw'/><source file='/local'/><target dev='vdz' bus='virtio'/></disk>";
        var wanted = PortableXml.Edit(site.Defined, copy =>
        {
            copy.Root.Element("devices")!.Add(XElement.Parse(Local));
            LibvirtSite.Drive(copy, "vda").Element.Element("driver")!.SetAttributeValue("discard", "ignore");
        });
        site.Libvirt.Define(WithPolicy(wanted, null, null));

        RunRound();

        Assert.Equal(PortableXml.Fingerprint(wanted), PortableXml.Fingerprint(site.Defined));
    }

    [Fact]
    public void A_start_at_boot_is_deferred_until_the_definition_is_corrected()
    {
        site.Libvirt.Define(WithPolicy(site.Defined, null, null));
        var atBoot = new LibvirtHookRequest("prepare", $"{site.Defined.Root}") { IsAutostart = true };

        Assert.Equal(RefusalCode.Unavailable, Assert.Throws<Refusal>(() => site.Call(guests => guests.HookAsync(atBoot))).Code);
    }

    [Fact]
    public void A_guest_migrates_in_and_gets_media_and_disks_and_is_named_while_it_runs()
    {
        var lax = WithPolicy(site.Defined, null, null);
        site.Site.Hook(site.Host, "migrate", $"{lax.Root}");
        site.Site.Hook(site.Host, "prepare", $"{lax.Root}");
        site.Libvirt.Run(lax);
        site.CreateDisk("installer");
        site.CreateDisk("logs");

        Assert.True(site.Attach("installer", cdrom: true).Live);
        Assert.True(site.Attach("logs").Live);

        var warning = Assert.Single(RunRound());
        Assert.Equal(("vm", WarningReply.Care), (warning.Guest, warning.Level));
        Assert.Contains("of vda,", warning.Text);
        Assert.DoesNotContain("vdb", warning.Text);
        site.Site.Stop(site.Host);
        Assert.Empty(RunRound());
    }

    [Theory]
    [InlineData("")]
    [InlineData("<commandline xmlns='http://libvirt.org/schemas/domain/qemu/1.0'><arg value='-qmp'/></commandline>")]
    public void A_saved_guest_resumes_with_the_policy(string monitor)
    {
        var saved = DomainXml.Parse($"{WithPolicy(site.Defined, "enospace", null).Root}".Replace("</domain>", $"{monitor}</domain>"));

        var element = XElement.Parse(Assert.Single(site.Site.Hook(site.Host, "restore", $"{saved.Root}").Disks!));

        var resumed = PortableXml.Edit(saved, copy => LibvirtSite.Drive(copy, "vda").Element.ReplaceWith(element));
        AssertStops(resumed);
        site.Site.Hook(site.Host, "prepare", $"{resumed.Root}");
    }

    [Theory]
    [InlineData("internal", "first", true)]
    [InlineData("external", "first", true)]
    [InlineData("no", "first", false)]
    [InlineData("internal", null, false)]
    public void Only_the_XML_of_a_memory_snapshot_starts_without_the_policy(string memory, string? run, bool starts)
    {
        DomainXml InRun(string? id) => PortableXml.Edit(WithPolicy(site.Defined, null, null), copy => MetadataEntries.Set(copy, Run, id));
        ScriptedLibvirt.Write($"{site.Libvirt.Root}/var/lib/libvirt/qemu/snapshot/vm/monday.xml",
            $"<domainsnapshot><memory snapshot='{memory}'/>{InRun("first").Root}</domainsnapshot>");

        var refused = Record.Exception(() => site.Site.Hook(site.Host, "prepare", $"{InRun(run).Root}"));

        Assert.Equal(starts, refused is null);
    }

    [Fact]
    public void A_record_and_its_definitions_are_corrected_under_the_same_revision_and_without_unsaved_edits()
    {
        var revision = RegisterWithoutPolicy();
        // libvirt adds defaults to what it is given.
        site.Libvirt.Define(PortableXml.Edit(site.Defined, copy => copy.Root.Add(new XElement("on_crash", "destroy"))));
        AcceptDefinition();

        RunRound();
        site.Site.Wait(35);

        AssertStops(DomainXml.Parse(site.Site.Stored()!.Xml));
        Assert.Equal(revision, site.Site.Stored()!.Revision);
        Assert.Empty(site.Site.Step(site.Host, new Define("vm")).Guest!.Warnings ?? []);
        Assert.Equal(revision, site.Site.Step(site.Host, new Register("vm")).Guest!.Revision);
        site.Site.Boot(site.Host, site.Defined);
    }

    [Fact]
    public void An_unsaved_edit_survives_the_correction()
    {
        RegisterWithoutPolicy();
        site.Libvirt.Define(PortableXml.Edit(site.Defined, copy => copy.Root.Add(new XElement("title", "edited"))));

        RunRound();
        var defined = site.Site.Step(site.Host, new Define("vm")).Guest!;

        Assert.Contains("this host's changes", Assert.Single(defined.Warnings!));
        Assert.Equal("edited", (string?)site.Defined.Root.Element("title"));
        AssertStops(site.Defined);
    }

    [Fact]
    public void Another_host_starts_a_guest_with_the_policy_before_its_record_is_corrected()
    {
        RegisterWithoutPolicy();

        site.Site.Start(site.Site.World.Spm);

        AssertStops(site.Site.World.Spm.Libvirt.Running!);
    }

    [Fact]
    public void A_registration_stores_the_policy_and_reports_no_lost_edits()
    {
        site.Libvirt.Define(WithPolicy(site.Defined, "report", null));

        var registered = site.Site.Step(site.Host, new Register("vm")).Guest!;

        Assert.DoesNotContain(registered.Warnings ?? [], warning => warning.Contains("edits"));
        AssertStops(DomainXml.Parse(site.Site.Stored()!.Xml));
        AssertStops(site.Defined);
    }

    static DomainXml WithPolicy(DomainXml domain, string? writes, string? reads) => PortableXml.Edit(domain, copy =>
    {
        foreach (var driver in copy.Disks.Where(disk => !disk.ReadOnly).Select(disk => disk.Element.Element("driver")!))
        {
            driver.SetAttributeValue("error_policy", writes);
            driver.SetAttributeValue("rerror_policy", reads);
        }
    });

    static void AssertStops(DomainXml domain) => Assert.All(
        domain.Disks.Where(disk => !disk.ReadOnly),
        disk => Assert.Equal(("stop", "stop"), (disk.Driver("error_policy"), disk.Driver("rerror_policy"))));

    IReadOnlyList<WarningReply> RunRound() => site.Site.World.Await(site.Host.CallAsync(async node =>
    {
        var upkeep = node.GuestParts!.Libvirt.ErrorPolicies;
        await upkeep.RunRoundAsync();
        return upkeep.Warnings;
    }));

    /// <summary>Leaves the record and the definition as version 1.4.0 could.</summary>
    /// <returns>The revision.</returns>
    string RegisterWithoutPolicy()
    {
        site.Site.Step(site.Host, new Register("vm"));
        var portable = WithPolicy(DomainXml.Parse(site.Site.Stored()!.Xml), null, null);
        var revision = $"1-{PortableXml.Fingerprint(portable)}";
        site.Site.World.Await(site.Host.CallAsync(async _ =>
        {
            var store = new DefinitionStore(site.Host.Attachments!);
            var guest = (await store.FindAsync("vm"))!;
            return await store.ChangeAsync(guest, now => now.Valid with { Xml = $"{portable.Root}", Revision = revision });
        }));
        site.Libvirt.Define(PortableXml.Edit(WithPolicy(site.Defined, null, null), copy => PortableXml.SetRevision(copy, revision)));
        AcceptDefinition();
        return revision;
    }

    void AcceptDefinition()
    {
        var sources = site.Site.Step(site.Host, new Sources("", $"{site.Defined.Root}")).Disks!;
        var portable = PortableXml.Edit(site.Defined, copy =>
        {
            PortableXml.Clean(copy);
            LibvirtSite.Drive(copy, "vda").Element.ReplaceWith(XElement.Parse(sources[0].Portable));
        });
        site.Host.Folder.Write($".{GuestSite.Uuid}.defined", DeviceLayout.SortedFingerprint(portable));
    }
}
