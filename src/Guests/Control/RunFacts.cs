using System.Xml.Linq;

namespace OvirtSpm.Guests.Control;

/// <summary>Describes the guests that run on this host, from libvirt's files and their agents.</summary>
sealed class RunFacts(LiveHost host, DiskSources sources, GuestFolder folder)
{
    /// <summary>Less than other hosts wait for this one's answer.</summary>
    static readonly TimeSpan AgentLimit = TimeSpan.FromSeconds(1.5);

    readonly AgentAddresses agents = new(folder.Libvirt);

    /// <param name="guest">The name of a registered guest; null for all guests that write to this domain.</param>
    public async Task<IReadOnlyList<GuestRunReply>> ListAsync(string? guest)
    {
        using var limit = new CancellationTokenSource(AgentLimit, host.Clock);
        return await Task.WhenAll(Find(guest).Select(domain => DescribeAsync(domain, limit.Token)));
    }

    List<DomainXml> Find(string? guest)
    {
        if (guest is null)
        {
            var all = LibvirtFiles.In(LibvirtFiles.RunningFolder(folder.Root), "*.xml");
            return all.FindAll(domain => sources.OwnUse(domain.Uuid) is { Writes: true });
        }
        PortabilityCheck.RequireName(guest);
        var named = LibvirtFiles.TryRead(LibvirtFiles.StatusFile(folder.Root, guest));
        // A viewer has no rights to the host's other guests.
        return named is not null && (PortableXml.RevisionOf(named) is not null || folder.Published.Contains(guest)) ? [named] : [];
    }

    async Task<GuestRunReply> DescribeAsync(DomainXml domain, CancellationToken limit)
    {
        var macs = GuestHardware.MacsOf(domain);
        var run = new GuestRunReply(
            domain.Name, domain.Uuid, host.Membership.Identity.Name, GuestMemory.Of(domain).Bytes, GuestHardware.CpusOf(domain), macs,
            GuestRunReply.Absent, []) { ConsoleKind = ConsoleOf(domain) };
        if (!domain.HasConnectedAgent)
        {
            return run;
        }
        return await agents.TryReadAsync(domain.Uuid, macs, limit) is { } addresses
            ? run with { Agent = GuestRunReply.Answered, Addresses = addresses } : run with { Agent = GuestRunReply.Silent };
    }

    /// <summary><c>virsh console</c> can open only a pseudo-terminal.</summary>
    static string? ConsoleOf(DomainXml domain)
    {
        var devices = domain.Root.Elements("devices");
        if ((string?)devices.Elements("console").FirstOrDefault()?.Attribute("type") == "pty")
        {
            return "serial";
        }
        return devices.Elements("graphics").Any() ? "display" : null;
    }
}
