using System.Xml.Linq;

namespace OvirtSpm.Guests.Attachments;

/// <summary>Builds the disk elements with which libvirt's domains reach the pool's volumes on this host.</summary>
/// <remarks>Revisions are hashes of the XML, so the order of what is written here must not change.</remarks>
sealed class DiskElements(LiveHost host, DomainDisks poolDisks)
{
    /// <summary>A new element for a volume as this host presents it now.</summary>
    public XElement Element(VolumeInfo top, IReadOnlyList<VolumeInfo> all, bool readOnly, string? link = null) =>
        Element(top, all, host.Volumes.Present(top) with { ReadOnly = readOnly }, link);

    /// <param name="layer">How the host presents the top.</param>
    /// <param name="link">The name of the permanent path, if the guest has one already.</param>
    public XElement Element(VolumeInfo top, IReadOnlyList<VolumeInfo> all, DiskLayer layer, string? link = null)
    {
        if (layer.IsSocket)
        {
            // Spell out the chain, because libvirt cannot resolve backing file names relative to an NBD socket.
            var chain = LibvirtDisk.Element([layer, .. SnapshotList.ChainOf(top, all).Skip(1).Select(host.Volumes.Present)]);
            if (layer.ReadOnly)
            {
                SourceLabel.SetExportName(chain, top, DiskMap.Of(all));
            }
            return chain;
        }
        link ??= DiskPaths.LinkName(DiskMap.Of(all).AddressOf(top), top);
        host.Links.Offer(link);
        var element = LibvirtDisk.Element([layer with { Path = host.Links.PathOf(link) }]);
        element.Element("backingStore")!.Remove();
        return element;
    }

    /// <summary>Gives an element the permanent path of this volume, with the same options.</summary>
    public XElement Relinked(DomainDisk disk, VolumeInfo top, IReadOnlyList<VolumeInfo> all) =>
        Renewed(disk, Element(top, all, disk.ReadOnly), keepsOptions: true);

    /// <summary>A writable disk's element for its present chain, with the same options and the same data path.</summary>
    public XElement Current(PoolDisk disk, VolumeInfo top, IReadOnlyList<VolumeInfo> all)
    {
        var usesSockets = !poolDisks.IsLinked(disk) && disk.Layers.First().Type == "network";
        var fresh = usesSockets
            ? LibvirtDisk.Element([.. SnapshotList.ChainOf(top, all).Select(poolDisks.SocketOf)])
            : Element(top, all, readOnly: false, disk.PermanentLink?.Name);
        return Renewed(disk.Xml, fresh, keepsOptions: true);
    }

    /// <summary>A registered guest's disk element for this host. It keeps the options that the hook accepts.</summary>
    public XElement Render(DomainDisk disk, VolumeInfo top, IReadOnlyList<VolumeInfo> all)
    {
        var layer = host.Volumes.PresentNext(top) with { ReadOnly = disk.ReadOnly };
        return Renewed(disk, Element(top, all, layer), keepsOptions: HasAcceptedOptions(disk, layer));
    }

    /// <summary>The old element with the new one's source, so that the guest sees the same device.</summary>
    public static XElement Renewed(DomainDisk old, XElement fresh, bool keepsOptions = false)
    {
        var element = new XElement(old.Element);
        element.SetAttributeValue("type", TypeOf(fresh));
        element.Elements().Where(child => child.Name.LocalName is "source" or "backingStore" or "shareable" or "readonly").Remove();
        element.Add(fresh.Elements().Where(child => child.Name.LocalName is "source" or "backingStore" or "readonly"));
        var source = element.Element("source")!;
        source.Add(old.Element.Descendants("seclabel").DistinctBy(label => (string?)label.Attribute("model")));
        source.Add(RegisteredSource.ContentOptionsOf(old));
        if (TypeOf(old.Element) == TypeOf(fresh))
        {
            source.Add(old.Element.Elements("source").Attributes("startupPolicy"));
        }
        if (element.Element("driver") is null)
        {
            element.Add(new XElement("driver"));
        }
        RenewDriver(element.Element("driver")!, old, fresh, keepsOptions);
        return ErrorPolicy.Corrected(new DomainDisk(element));
    }

    static void RenewDriver(XElement driver, DomainDisk old, XElement fresh, bool keepsOptions)
    {
        var wanted = fresh.Element("driver")!;
        // libvirt refuses a change of medium that also changes the drive's options.
        var isLiveDrive = old.IsCdrom && old.Element.Parent?.Parent?.Attribute("id") is not null;
        var renewsOptions = !keepsOptions && !isLiveDrive;
        // Native AIO suits devices only, so it does not follow a disk to a file or a socket.
        var leavesDevice = TypeOf(old.Element) == "block" && TypeOf(fresh) != "block";
        if (leavesDevice && !isLiveDrive)
        {
            driver.Attributes("io").Where(io => io.Value == "native").Remove();
        }
        foreach (var option in wanted.Attributes().Where(option => renewsOptions || option.Name == "type"))
        {
            var chosenByUser = option.Name == "io" ? old.Driver("io") : null;
            driver.SetAttributeValue(option.Name, chosenByUser ?? option.Value);
        }
        var cache = renewsOptions ? wanted.Element("metadata_cache") : null;
        // libvirt refuses a metadata cache for a raw image.
        if (cache is not null || (string?)driver.Attribute("type") != "qcow2")
        {
            driver.Elements("metadata_cache").Remove();
        }
        driver.Add(cache);
    }

    static bool HasAcceptedOptions(DomainDisk disk, DiskLayer layer)
    {
        if (disk.Driver("name") is null || disk.Driver("cache") == "unsafe")
        {
            return false;
        }
        return !layer.IsDevice || disk.BypassesCache;
    }

    static string? TypeOf(XElement disk) => (string?)disk.Attribute("type");
}
