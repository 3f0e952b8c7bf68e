using OvirtSpm.Api.Http;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests;

/// <summary>One host's libvirt with the unregistered guest <c>vm</c>, which has the disk <c>db</c> and an empty CD-ROM drive.</summary>
sealed class LibvirtSite : IDisposable
{
    const string Definition = $"""
        <domain><name>vm</name><uuid>{GuestSite.Uuid}</uuid><os><type machine='pc-q35-7.2'/></os><devices>
        <disk type='file' device='cdrom'><driver name='qemu' type='raw'/><target dev='sda' bus='sata'/><readonly/></disk>
        </devices></domain>
        """;

    public LibvirtSite()
    {
        Libvirt.Define(DomainXml.Parse(Definition));
        Attach("db");
    }

    public GuestSite Site { get; } = new();

    public GuestHost Host => Site.World.Source;

    public ScriptedLibvirt Libvirt => Host.Libvirt;

    public DomainXml Defined => GuestSite.DefinedOn(Host)!;

    public IEnumerable<Attachment> Attachments => Host.Attachments!.List.All.Where(one => !one.HasEnded);

    public static DomainDisk Drive(DomainXml domain, string target) => Assert.Single(domain.Disks, disk => disk.Target == target);

    public void Dispose() => Site.Dispose();

    public T Ask<T>(IPoolRequest<T> request) => Site.World.Await(Site.World.Spm.CallAsync(node => node.AskAsync(request)));

    public T Call<T>(Func<ILibvirtGuests, Task<T>> request) => Site.World.Await(Host.CallAsync(node => request(node.Libvirt!)));

    /// <returns>The UUID of its volume.</returns>
    public string CreateDisk(string name) => Ask(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 20, "cow", name)).Volume;

    public PlugDiskReply Attach(string disk, bool cdrom = false) => Attach(new PlugDiskRequest("vm", disk, cdrom));

    public PlugDiskReply Attach(PlugDiskRequest request) => Call(guests => guests.PlugAsync(request));

    public PlugDiskReply Detach(string disk) => Call(guests => guests.UnplugAsync(new("vm", disk)));

    /// <summary>As <c>virsh start</c>.</summary>
    public void Start()
    {
        Site.Hook(Host, "prepare", $"{Defined.Root}");
        Libvirt.Run(Defined);
    }
}
