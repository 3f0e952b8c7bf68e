namespace OvirtSpm.Guests.Host;

/// <summary>One of libvirt's directories of domains, which several sweeps examine in turn.</summary>
sealed class DomainScan(string folder)
{
    (DateTime Modified, List<DomainXml> Domains)? last;

    /// <summary>libvirt replaces a file in order to change it, so this changes with every domain.</summary>
    public DateTime Modified => Directory.GetLastWriteTimeUtc(folder);

    /// <summary>Reads the files again only if an earlier sweep, or anything else, has changed one.</summary>
    public List<DomainXml> Read()
    {
        var modified = Modified;
        if (last?.Modified != modified)
        {
            last = (modified, LibvirtFiles.In(folder, "*.xml"));
        }
        return last.Value.Domains;
    }
}
