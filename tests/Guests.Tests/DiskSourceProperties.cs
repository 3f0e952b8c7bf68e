using System.Globalization;
using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.References;
using static OvirtSpm.Guests.Tests.TestVolumes;

namespace OvirtSpm.Guests.Tests;

/// <summary>R52: writes every form of source for every disk of a random history, and resolves all of them after each later step.</summary>
public sealed class DiskSourceProperties
{
    /// <summary>In these histories, a deleted disk's id or volume UUID could return with another disk.</summary>
    static readonly int[] OneDomainSeeds = [115, 249, 365, 376], RareSeeds = [.. OneDomainSeeds, 72, 199];

    [Fact]
    [Trait("sweep", "sim")]
    public async Task R52_a_source_leads_to_the_disk_that_it_was_written_for_and_to_no_other()
    {
        var asked = Environment.GetEnvironmentVariable("SPM_HISTORIES");
        var count = asked is null ? Sweep.Count(sample: 1, whole: 30) : int.Parse(asked, CultureInfo.InvariantCulture);
        List<string> faults = [];
        HashSet<string> done = [];
        var (first, second) = (await TestDomain.LunAsync(TestDomain.Uuid, 4 << 20), await TestDomain.LunAsync(MovePools.There, 4 << 20));
        foreach (var seed in Enumerable.Range(1, count).Union(RareSeeds))
        {
            List<HistoryDomain> domains = [await HistoryDomain.StartAsync(first, epoch: 2)];
            if (!OneDomainSeeds.Contains(seed))
            {
                // The epoch seeds the UUIDs that an SPM chooses.
                domains.Add(await HistoryDomain.StartAsync(second, epoch: 3));
            }
            var history = new DiskHistory(domains, new Random(seed));
            if (await Record.ExceptionAsync(() => CheckAsync(history, domains)) is { } fault)
            {
                faults.Add($"seed {seed}: {fault.Message}\n{string.Join('\n', history.Steps)}");
            }
            done.UnionWith(history.Steps.Select(step => step.Kind));
            await Task.WhenAll(domains.Select(domain => domain.Term.EndAsync()));
        }
        Assert.True(faults is [], faults.MinBy(fault => fault.Length));
        Assert.Superset(
            new HashSet<string> { "branch", "overlay", "pull", "cancel", "replace", "restore", "move", "live move", "merge" }, done);
    }

    static IEnumerable<string> SourcesOf(VolumeInfo top, IReadOnlyList<VolumeInfo> all, Guid id)
    {
        foreach (var mode in (string[])["", "<readonly/>"])
        {
            var path = $"<disk type='block'><source dev='/absent/disks/{DiskPaths.LinkName(id, top)}'/>{mode}</disk>";
            yield return $"<devices>{path}</devices>";
            yield return $"<devices>{RegisteredSource.Element(new DomainDisk(XElement.Parse(path)), top, DiskMap.Of(all))}</devices>";
        }
        var socket = $"/absent/{top.Uuid}.sock";
        yield return $"<metadata><source xmlns='urn:ovirt-spm:run:drive:vda' path='{socket}' disk='{id}'/></metadata>"
            + $"<devices><disk type='network'><source><host socket='{socket}'/></source><target dev='vda'/></disk></devices>";
    }

    static async Task CheckAsync(DiskHistory history, List<HistoryDomain> domains)
    {
        Dictionary<string, Source> sources = [];
        for (var step = 0; step < 50; step++)
        {
            await history.StepAsync();
            var disks = (from domain in domains
                         let map = DiskMap.Of(domain.Volumes)
                         from top in map.Tops
                         select (Id: map.IdOf(top)!.Value, Top: top, All: domain.Volumes)).ToList();
            // A template is copied to each domain that has a disk on it.
            var twins = disks.GroupBy(disk => disk.Id)
                .FirstOrDefault(same => same.Count() > 1 && same.Any(disk => disk.Top.Slot!.Role != VolumeRole.Shared));
            Assert.True(twins is null, $"two disks have the id {twins?.Key}");
            foreach (var (id, top, all) in disks)
            {
                foreach (var xml in SourcesOf(top, all, id).Where(xml => !sources.ContainsKey(xml)))
                {
                    var domain = DomainXml.Parse($"<domain><name>vm</name><uuid>{Guid.AllBitsSet}</uuid>{xml}</domain>");
                    sources[xml] = new(id, domain.Disks[0], ReferenceForms.ReferenceOf(domain)!);
                }
            }
            domains.ForEach(domain => Resolve(sources.Values, domain.Volumes));
        }
    }

    static void Resolve(IReadOnlyCollection<Source> sources, IReadOnlyList<VolumeInfo> all)
    {
        // Each image could also have been moved or restored to a domain of its own.
        foreach (var domain in all.GroupBy(volume => volume.Slot!.Image).Select(image => image.ToList()).Append([.. all]))
        {
            var map = DiskMap.Of(domain);
            var fault = sources.Select(source => source.FaultIn(domain, map)).FirstOrDefault(found => found is not null);
            Assert.True(fault is null, fault);
        }
    }

    sealed record Source(Guid Id, DomainDisk Xml, DiskReference Reference)
    {
        public string? FaultIn(List<VolumeInfo> domain, DiskMap map)
        {
            var wanted = map.Tops.SingleOrDefault(top => map.IdOf(top) == Id);
            var found = DiskResolver.Resolve(Reference, map).Volume;
            if (found != wanted)
            {
                return $"{this} leads to '{found?.Alias}' instead of '{wanted?.Alias}'";
            }
            var other = domain.Find(volume => volume != wanted && MovedDisk.IsFollowedBy(Xml, volume, map));
            return other is null ? null : $"{this} would follow a move of '{other.Alias}'";
        }

        public override string ToString() => $"{Xml.Element.ToString(SaveOptions.DisableFormatting)} of disk {Id}";
    }
}
