using System.Xml.Linq;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Store;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Guests.Tests.Model;

/// <summary>Two hosts with a scripted libvirt, three disks, and what users, libvirt and its hook do to the guest <c>vm</c>.</summary>
sealed class GuestSite : IDisposable
{
    public const string Uuid = "11111111-2222-4333-8444-555555555555";

    public static readonly string[] Disks =
        [GuestWorld.Disk, "d15cd15c-0000-4000-8000-000000000002", "d15cd15c-0000-4000-8000-000000000003"];

    SegmentTable? volume;

    public GuestSite(ulong seed = 1) : this(GuestWorld.Started(seed))
    {
    }

    public GuestSite(GuestWorld world)
    {
        World = world;
        foreach (var disk in Disks[1..])
        {
            World.Await(World.Spm.CallAsync(node => node.AskAsync(new CreateVolumeRequest(disk, Image: disk, 1 << 20, "cow", null))));
        }
        foreach (var host in World.Hosts)
        {
            host.Libvirt.IsReachable = true;
        }
    }

    public GuestWorld World { get; }

    public static string Xml(string description, string disk, string os = "<os firmware='efi'/>") => $"""
        <domain><name>vm</name><uuid>{Uuid}</uuid><description>{description}</description>{os}<devices>
        <tpm><backend type='emulator'/></tpm>{DiskXml("vda", disk)}</devices></domain>
        """;

    public static string DiskXml(string target, string disk) =>
        $"<disk device='disk'><driver name='qemu'/><source image='{disk}'/><target dev='{target}'/></disk>";

    /// <summary>The NVRAM and the TPM.</summary>
    public static string[] FilesOf(GuestHost host) =>
    [
        $"{host.Folder.Root}/var/lib/libvirt/qemu/nvram/vm_VARS.fd",
        $"{host.Folder.Root}/var/lib/libvirt/swtpm/{Uuid}/tpm2/tpm2-00.permall",
    ];

    public static string?[] FirmwareOf(GuestHost host) =>
        [.. FilesOf(host).Select(file => File.Exists(file) ? File.ReadAllText(file) : null)];

    public static DomainXml? DefinedOn(GuestHost host) => host.Libvirt.Defined.FirstOrDefault(domain => $"{domain.Uuid}" == Uuid);

    public static List<GuestArchive> KeptOn(GuestHost host) => Directory.Exists($"{host.Folder.Location}/kept")
        ? [.. Directory.GetFiles($"{host.Folder.Location}/kept", "*.tar").Select(file => GuestArchive.Read(File.ReadAllBytes(file)))] : [];

    public void Dispose() => World.Dispose();

    /// <summary>The step that libvirt's hook sends after a node's reply to its <c>prepare</c> call.</summary>
    public static DefinitionStep After(LibvirtReply reply, string guest, string xml) =>
        reply.Next!.Value == NextStep.Arrive ? new Arrive(guest, xml) : new Begin(guest, xml);

    public DefinitionStepReply Step(GuestHost host, DefinitionStep step) =>
        World.Await(host.CallAsync(node => node.Definitions!.StepAsync(step)));

    /// <summary>Also clears the guest volume through <see cref="Stored"/>, so that the guest can be registered again.</summary>
    public DefinitionReply Unregister(GuestHost host, bool force = false)
    {
        Assert.NotNull(Stored());
        var removed = Step(host, new Unregister(Uuid) { Force = force }).Guest!;
        Assert.Null(Stored());
        return removed;
    }

    /// <summary>Replaces the image UUIDs with the host's paths.</summary>
    public DomainXml Render(GuestHost host, DomainXml domain)
    {
        var sources = Step(host, new Sources("", $"{domain.Root}")).Disks!.ToDictionary(one => one.Target);
        return PortableXml.Edit(domain, copy =>
            copy.Disks.Where(disk => sources.ContainsKey(disk.Target)).ToList()
                .ForEach(disk => disk.Element.ReplaceWith(XElement.Parse(sources[disk.Target].Local))));
    }

    /// <summary>As <c>spm guest start</c>.</summary>
    public DefinitionReply Start(GuestHost host)
    {
        Step(host, new Define("vm"));
        return Boot(host, DefinedOn(host)!);
    }

    /// <summary>As <c>virsh start</c>.</summary>
    public DefinitionReply Boot(GuestHost host, DomainXml domain)
    {
        var guest = Prepare(host, domain);
        host.Libvirt.Run(domain);
        return guest;
    }

    /// <summary>The hook's call before QEMU starts. If it fails, libvirt releases the domain.</summary>
    public DefinitionReply Prepare(GuestHost host, DomainXml domain)
    {
        try
        {
            return Step(host, After(Hook(host, "prepare", $"{domain.Root}"), "vm", $"{domain.Root}")).Guest!;
        }
        catch (Refusal)
        {
            _ = Record.Exception(() => Release(host));
            throw;
        }
    }

    public void Stop(GuestHost host)
    {
        host.Libvirt.Exit();
        Release(host);
    }

    /// <summary>As <c>spm guest attach</c> for a running guest.</summary>
    public void Plug(GuestHost host, string target, string disk)
    {
        DomainXml WithDisk(DomainXml domain) => Render(host, PortableXml.Edit(domain, copy =>
            PortableXml.SetDisk(copy, target, new DomainDisk(XElement.Parse(DiskXml(target, disk))))));
        var (running, defined) = (WithDisk(host.Libvirt.Running!), WithDisk(DefinedOn(host)!));
        World.Await(host.CallAsync(async _ => await host.Attachments!.AttachAsync(
            new AttachOrder(Guid.Parse(disk), LibvirtAddress.Of(running.Uuid), ReadOnly: false, Incoming: false) { GuestName = "vm" },
            [VolumeLookup.FindDisk(disk, await host.Attachments.Host.Volumes.ReadAsync())])));
        host.Libvirt.Run(running);
        host.Libvirt.Define(defined);
        Step(host, new SetDisk("vm", [target]));
    }

    /// <summary>What the node does when it sees that the guest has closed a disk.</summary>
    public bool TryUnplug(GuestHost host, string disk) => World.Await(host.CallAsync(async node =>
    {
        var attachment = host.Attachments!.List.All.Single(one => $"{one.Disk}" == disk);
        var isReleased = await node.GuestParts!.Libvirt.Definitions.TryReleaseAsync(attachment);
        if (isReleased)
        {
            await host.Attachments.DetachAsync(attachment);
        }
        return isReleased;
    }));

    public void Release(GuestHost host) => Hook(host, "release", Xml("", Disks[0]));

    /// <summary>The guest dies, and its disks are released without a last save, as by fencing.</summary>
    public void Fence(GuestHost host)
    {
        host.Libvirt.Exit();
        World.Await(host.CallAsync(async _ =>
        {
            foreach (var attachment in host.Attachments!.List.All)
            {
                await host.Attachments.DetachAsync(attachment);
            }
            return host;
        }));
    }

    public LibvirtReply Hook(GuestHost host, string operation, string xml) =>
        World.Await(host.CallAsync(node => node.Libvirt!.HookAsync(new(operation, xml))));

    public void Wait(int seconds)
    {
        var until = World.Scheduler.Now + TimeSpan.FromSeconds(seconds);
        World.RunUntil(() => World.Scheduler.Now >= until, "time to pass");
    }

    /// <summary>Reads the record from the LUN, without a node.</summary>
    public GuestRecord? Stored()
    {
        var domain = PoolDomain.OpenAsync(World.Lun).Result;
        var view = LunReader.ViewAsync(domain).Result;
        if (DefinitionStore.In(view.Volumes).FirstOrDefault() is { } found)
        {
            volume = domain.Devices.Table(view.Group, view.Group.Find(found.Name)!);
            return GuestRecord.ReadAsync(volume).Result;
        }
        ClearSecondHalf();
        volume = null;
        return null;
    }

    /// <summary>R40: whether the LUN has the tag of one of that host's boots.</summary>
    public bool WasFenced(GuestHost host) =>
        Formats.Domain.FencedBoot.In(PoolDomain.OpenAsync(World.Lun).Result.Group.Tags).Any(boot => $"host{boot.Host}" == host.Name);

    /// <summary>Prepares a request that deletes the guest volume and creates another.</summary>
    public void MoveRecordToFirstHalf()
    {
        var record = Stored()!;
        (record with { Sequence = record.Sequence + record.Sequence % 2 }).WriteAsync(volume!).Wait();
        ClearSecondHalf();
    }

    /// <summary>The test's imager wipes only the first block of a volume, so the next one would inherit the second half.</summary>
    void ClearSecondHalf()
    {
        if (volume?.FirstPiece(GuestRecord.HalfBytes, 512) is { } sector)
        {
            sector.Device.WriteAsync(sector.DeviceOffsetBytes, new byte[512]).AsTask().Wait();
        }
    }
}
