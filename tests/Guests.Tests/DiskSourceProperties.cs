using System.Globalization;
using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Libvirt;
using static OvirtSpm.Guests.Tests.TestVolumes;

namespace OvirtSpm.Guests.Tests;

/// <summary>R52: writes every form of source for every disk of a random history, and resolves all of them after each later step.</summary>
public sealed class DiskSourceProperties
{
    /// <summary>In these histories, a deleted disk's id or volume UUID could return with another disk.</summary>
    static readonly int[] RareSeeds = [115, 249, 365, 376, 490, 526];

    [Fact]
    public async Task R52_a_source_leads_to_the_disk_that_it_was_written_for_and_to_no_other()
    {
        var count = int.Parse(Environment.GetEnvironmentVariable("SPM_HISTORIES") ?? "30", CultureInfo.InvariantCulture);
        List<string> faults = [];
        HashSet<string> done = [];
        foreach (var seed in Enumerable.Range(1, count).Union(RareSeeds))
        {
            var (pool, term, _) = await TestPool.LeadAsync();
            var history = new DiskHistory(pool, term, new Random(seed), hasMoves: seed % 4 == 2);
            if (await FirstFaultAsync(history, term) is { } fault)
            {
                faults.Add($"seed {seed}: {fault}\n{string.Join('\n', history.Steps)}");
            }
            done.UnionWith(history.Steps.Select(step => step.Kind));
            await term.EndAsync();
        }
        Assert.True(faults is [], faults.MinBy(fault => fault.Length));
        Assert.Superset(new HashSet<string> { "branch", "overlay", "pull", "cancel", "replace", "restore", "move", "merge" }, done);
    }

    static IEnumerable<string> SourcesOf(VolumeInfo top, IReadOnlyList<VolumeInfo> all, Guid id)
    {
        foreach (var mode in (string[])["", "<readonly/>"])
        {
            var path = $"<disk type='block'><source dev='/absent/disks/{DiskLinks.NameOf(id, top)}'/>{mode}</disk>";
            yield return $"<devices>{path}</devices>";
            yield return $"<devices>{PortableDisk.Element(new DomainDisk(XElement.Parse(path)), top, all)}</devices>";
        }
        var socket = $"/absent/{top.Uuid}.sock";
        yield return $"<metadata><source xmlns='urn:ovirt-spm:run:drive:vda' path='{socket}' disk='{id}'/></metadata>"
            + $"<devices><disk type='network'><source><host socket='{socket}'/></source><target dev='vda'/></disk></devices>";
    }

    static async Task<string?> FirstFaultAsync(DiskHistory history, TestTerm term)
    {
        Dictionary<string, Source> sources = [];
        for (var step = 0; step < 50; step++)
        {
            await history.StepAsync();
            var (all, map) = (term.Work.Volumes, DiskMap.Of(term.Work.Volumes));
            var disks = map.Tops.ToLookup(top => map.IdOf(top)!.Value);
            if (disks.FirstOrDefault(same => same.Count() > 1 || history.MovedAway.Contains(same.Key)) is { } twins)
            {
                return $"two disks have the id {twins.Key}";
            }
            foreach (var disk in disks)
            {
                foreach (var xml in SourcesOf(disk.Single(), all, disk.Key).Where(xml => !sources.ContainsKey(xml)))
                {
                    var domain = DomainXml.Parse($"<domain><name>vm</name><uuid>{Guid.AllBitsSet}</uuid>{xml}</domain>");
                    sources[xml] = new(disk.Key, domain.Disks[0], PoolDisks.Of(domain).SingleOrDefault());
                }
            }
            // Each image could also have been moved or restored to a domain of its own.
            foreach (var domain in all.GroupBy(volume => volume.Slot!.Image).Select(image => image.ToList()).Append([.. all]))
            {
                var own = DiskMap.Of(domain);
                if (sources.Values.Select(source => source.FaultIn(domain, own)).FirstOrDefault(found => found is not null) is { } fault)
                {
                    return fault;
                }
            }
        }
        return null;
    }

    /// <param name="Local">Null for the element of a registered definition.</param>
    sealed record Source(Guid Id, DomainDisk Xml, PoolDisk? Local)
    {
        public string? FaultIn(List<VolumeInfo> domain, DiskMap map)
        {
            var wanted = map.Tops.SingleOrDefault(top => map.IdOf(top) == Id);
            var found = Local is null ? PortableDisk.Find(Xml, PortableXml.ImageOf(Xml)!.Value, map)
                : DomainDisks.TopOf(Local, domain, map);
            if (found != wanted)
            {
                return $"{this} leads to '{found?.Alias}' instead of '{wanted?.Alias}'";
            }
            var other = domain.Find(volume => volume != wanted && DomainEditor.FollowsMove(Xml, volume, map));
            return other is null ? null : $"{this} would follow a move of '{other.Alias}'";
        }

        public override string ToString() => $"{Xml.Element.ToString(SaveOptions.DisableFormatting)} of disk {Id}";
    }
}
