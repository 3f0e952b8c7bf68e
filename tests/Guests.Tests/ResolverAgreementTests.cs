using System.Globalization;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.References;

namespace OvirtSpm.Guests.Tests;

/// <summary>Compares the resolver with those of version 1.2.0, for every form of reference to every volume of random histories.</summary>
public sealed class ResolverAgreementTests
{
    const int SamplesPerStep = 40;

    [Fact]
    public async Task The_resolver_answers_as_those_of_the_last_release()
    {
        var count = int.Parse(Environment.GetEnvironmentVariable("SPM_HISTORIES") ?? "1", CultureInfo.InvariantCulture);
        var (first, second) = (await TestDomain.LunAsync(TestDomain.Uuid, 4 << 20), await TestDomain.LunAsync(MovePools.There, 4 << 20));
        var compared = 0;
        for (var seed = 1; seed <= count; seed++)
        {
            List<HistoryDomain> domains = [await HistoryDomain.StartAsync(first, epoch: 2), await HistoryDomain.StartAsync(second, epoch: 3)];
            var (history, random) = (new DiskHistory(domains, new Random(seed)), new Random(-seed));
            List<(VolumeInfo Volume, DiskMap Map)> written = [];
            for (var step = 0; step < 50; step++)
            {
                await history.StepAsync();
                var maps = domains.ConvertAll(domain => DiskMap.Of(domain.Volumes));
                written.AddRange(maps.SelectMany(map => map.Volumes.Select(volume => (volume, map))));
                for (var volumes = 0; volumes < 2 && written.Count > 0; volumes++)
                {
                    var (volume, then) = written[Math.Max(random.Next(written.Count), random.Next(written.Count))];
                    var forms = ReferenceForms.Of(volume, then).ToArray();
                    random.Shuffle(forms);
                    foreach (var (form, domain) in forms.Take(SamplesPerStep / 2))
                    {
                        maps.ForEach(map => Compare($"seed {seed}, step {step}, {form}", domain, volume, then, map));
                        compared += maps.Count;
                    }
                }
            }
            await Task.WhenAll(domains.Select(domain => domain.Term.EndAsync()));
        }
        TestContext.Current.TestOutputHelper?.WriteLine($"compared {compared} references");
        Assert.True(compared > count * 1000);
    }

    static void Compare(string what, DomainXml domain, VolumeInfo volume, DiskMap then, DiskMap now)
    {
        static string Name(VolumeInfo? one) => one?.Name ?? "-";
        var (disk, savedAt) = (then.IdOf(volume) ?? Guid.Empty, volume.Slot!.CreatedUnixSeconds + 1);
        var former = Former.FormerAnswers.Of(domain, disk, savedAt, now, Name);
        var present = ReferenceAnswers.Of(domain, disk, savedAt, now, Name);
        Assert.True(former == present, $"{what}: {former} has become {present}");
        var element = domain.Disks[0];
        Assert.Equal($"{Former.PortableDisk.Element(element, volume, then.Volumes)}", $"{RegisteredSource.Element(element, volume, then)}");
    }
}
