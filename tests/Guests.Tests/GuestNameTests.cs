using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Tests.Model;
using static OvirtSpm.Guests.Tests.Model.GuestSite;

namespace OvirtSpm.Guests.Tests;

/// <summary>A registered guest that has run on both hosts is renamed or retired on the second one.</summary>
public sealed class GuestNameTests : IDisposable
{
    readonly GuestSite site = new();

    public GuestNameTests()
    {
        A.Libvirt.Define(site.Render(A, DomainXml.Parse(Xml("", Disks[0]))));
        site.Step(A, new Register("vm"));
        site.Start(A);
        ScriptedLibvirt.Write(FilesOf(A)[1], "keys");
        site.Stop(A);
        site.Start(B);
        site.Stop(B);
    }

    GuestHost A => site.World.Spm;

    GuestHost B => site.World.Source;

    public void Dispose() => site.Dispose();

    [Fact]
    public void Registering_completes_a_rename_with_the_firmware_state_and_the_other_host_reports_its_leftover()
    {
        RenameOnB("shop");
        Assert.Contains("'spm guest register shop'", Assert.Single(WarningsOf(B)));
        Assert.Contains("'spm guest register shop'", site.Step(B, new Export("vm")).Warnings![^1]);

        var renamed = site.Step(B, new Register("shop")).Guest!;

        Assert.Equal(("shop", Uuid), (renamed.Name, $"{renamed.Uuid}"));
        Assert.Null(site.Step(B, new Find("vm")).Guest);
        Assert.Contains("keys"u8.ToArray(), FirmwareState.Of(site.Stored()!).Files.Values);
        Assert.Empty(WarningsOf(B));
        Assert.Contains($"'virsh undefine {Uuid} ", Assert.Single(WarningsOf(A)));
    }

    [Fact]
    public void A_refused_rename_keeps_the_record_and_gives_the_variables_to_the_renamed_guest()
    {
        RenameOnB("shop");
        const string Nvram = "<os firmware='efi'><nvram>/var/lib/libvirt/qemu/nvram/vm_VARS.fd</nvram></os>";
        B.Libvirt.Define(PortableXml.Edit(DefinedOn(B)!, copy => copy.Root.Element("os")!.ReplaceWith(XElement.Parse(Nvram))));
        B.Libvirt.Define(DomainXml.Parse($"<domain><name>vm</name><uuid>{Guid.NewGuid()}</uuid>{Nvram}</domain>"));

        Assert.Contains("'virsh edit shop'", Assert.Throws<Refusal>(() => site.Step(B, new Register("shop"))).Message);

        Assert.NotNull(site.Stored());
    }

    [Fact]
    public void The_leftover_of_a_former_name_does_not_rename_the_guest_back()
    {
        RenameOnB("shop");
        site.Step(B, new Register("shop"));

        Assert.Contains("virsh undefine", Assert.Throws<Refusal>(() => site.Step(A, new Register("vm"))).Message);

        Assert.Equal("shop", DomainXml.Parse(site.Stored()!.Xml).Name);
    }

    [Fact]
    public void The_leftover_of_a_retired_guest_is_reported_until_it_is_undefined()
    {
        site.Unregister(B);
        B.Libvirt.Undefine("vm");
        B.Libvirt.Define(site.Render(B, DomainXml.Parse(Xml("", Disks[1]).Replace(Uuid, $"{Guid.NewGuid()}", StringComparison.Ordinal))));
        site.Step(B, new Register("vm"));

        Assert.Contains($"'virsh undefine {Uuid} ", Assert.Single(site.Step(A, new Find("vm")).Guest!.Warnings!));
        Assert.StartsWith("guest 'vm' cannot be started on this host", Assert.Single(WarningsOf(A)));

        A.Libvirt.Undefine("vm");
        Assert.Empty(WarningsOf(A));
    }

    void RenameOnB(string name)
    {
        var renamed = PortableXml.Edit(DefinedOn(B)!, copy => copy.Root.SetElementValue("name", name));
        B.Libvirt.Undefine("vm");
        B.Libvirt.Define(renamed);
        site.MoveRecordToFirstHalf();
    }

    List<string> WarningsOf(GuestHost host)
    {
        site.Wait(35);
        return site.World.Await(host.CallAsync(node => Task.FromResult(node.GuestParts!.Warnings.Select(one => one.Text).ToList())));
    }
}
