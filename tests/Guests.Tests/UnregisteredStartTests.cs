using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Tests.Model;
using static OvirtSpm.Guests.Tests.Model.GuestSite;

namespace OvirtSpm.Guests.Tests;

/// <summary>A guest with a TPM that is not registered has run on one host, and is then started on the other.</summary>
public sealed class UnregisteredStartTests : IDisposable
{
    readonly GuestSite site = new();

    public UnregisteredStartTests()
    {
        First.Libvirt.Define(site.Render(First, DomainXml.Parse(Xml("", Disks[0]))));
        Prepare(First);
        ScriptedLibvirt.Write(FilesOf(First)[1], "keys");
        site.Release(First);
    }

    GuestHost First => site.World.Source;

    GuestHost Second => site.World.Spm;

    public void Dispose() => site.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void H11_it_gets_no_new_TPM_until_the_advised_directory_exists(bool isFirstAway)
    {
        First.IsCutOff = isFirstAway;
        var folder = $"{Second.Folder.Root}/var/lib/libvirt/swtpm/{Uuid}";

        var refusal = Assert.Throws<Refusal>(() => Prepare(Second));

        Assert.Contains("would get a new TPM on 'host1', and lose the keys that it has on 'host2'", refusal.Message);
        Assert.Contains($"'mkdir -p {folder}'", refusal.Message);
        Directory.CreateDirectory(folder);
        Prepare(Second);
        Assert.Single(Second.Attachments!.List.All);
    }

    [Fact]
    public void It_gets_its_first_TPM_if_the_other_host_has_none()
    {
        Directory.Delete($"{First.Folder.Root}/var/lib/libvirt/swtpm/{Uuid}", recursive: true);

        Prepare(Second);

        Assert.Single(Second.Attachments!.List.All);
    }

    [Fact]
    public void H11_a_registration_on_the_other_host_gives_it_no_new_TPM_either()
    {
        Second.Libvirt.Define(site.Render(Second, DomainXml.Parse(Xml("", Disks[0]))));
        site.Step(Second, new Register("vm"));

        Assert.Contains("Run 'spm guest start vm' there", Assert.Throws<Refusal>(() => site.Start(Second)).Message);
        site.Start(First);
        site.Stop(First);
        site.Start(Second);

        Assert.Equal("keys", FirmwareOf(Second)[1]);
    }

    void Prepare(GuestHost host) => site.Hook(host, "prepare", $"{site.Render(host, DomainXml.Parse(Xml("", Disks[0]))).Root}");
}
