using System.Text.Json;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.EndToEnd.Cli;

/// <summary>SIGKILL at any moment of a writing verb: nothing is broken, nobody is locked out.</summary>
[Trait("suite", "cli")]
public sealed class CliKillTests
{
    [Theory]
    [InlineData(2)]
    [InlineData(4, Explicit = true)]
    public async Task A_create_killed_at_any_moment_leaves_at_most_an_unfinished_volume_that_the_next_verb_cleans_up(int seeds)
    {
        CliLun.SkipWithoutLoop();
        using var domain = await CliLun.WithDomainAsync();
        using var kept = domain.Copy();
        (await CliSpm.RunAsync("volume", "create", "--lun", kept.Path, "--size", "256M", "--format", "raw", "--alias", "kept")).Succeeded();
        var layout = await CliLayout.ReadAsync(kept);
        var killed = 0;
        var leftovers = 0;
        await CliMany.EachAsync(Enumerable.Range(0, seeds), async seed =>
        {
            var random = new Random(seed);
            using var lun = kept.Copy(withLoop: true);
            for (var round = 0; round < 5; round++)
            {
                var uuid = Guid.NewGuid().ToString();
                string[] create = ["volume", "create", "--lun", lun.Path, "--size", "1G", "--uuid", uuid, "--format", round % 2 == 0 ? "cow" : "raw"];
                // Two of five anywhere in its life, the joining that is most of it included; three while it holds the SPM lease.
                // The first of each kind hits however fast the machine is: a join takes 2 s, and the other kill comes at once.
                var version = SpmLease(lun, layout).LeaseVersion;
                var (seen, longest) = round % 5 < 2
                    ? ((Func<bool>)(() => true), round == 0 ? 1.9 : 3.0)
                    : (() => SpmLease(lun, layout) is { Timestamp: not 0 } lease && lease.LeaseVersion > version, (round - 2) * 0.4);
                if (await CliSpm.KillAsync(seen, TimeSpan.FromSeconds(random.NextDouble() * longest), create))
                {
                    Interlocked.Increment(ref killed);
                }
                var left = await CheckAsync(lun, uuid);
                if (left)
                {
                    Interlocked.Increment(ref leftovers);
                }

                if (random.Next(2) == 0 || !left)
                {
                    var made = (await CliSpm.RunAsync([.. create, "--json"])).Succeeded();
                    Assert.Equal("ready", made.Json.GetProperty("state").GetString());
                }
                (await CliSpm.RunAsync("volume", "delete", uuid, "--lun", lun.Path)).Succeeded();
                (await CliSpm.RunAsync("domain", "check", "--lun", lun.Path)).Succeeded();
                var journal = (await CliSpm.RunAsync("journal", "show", "--lun", lun.Path, "--json")).Succeeded().Json;
                Assert.Empty(journal.GetProperty("open").EnumerateArray());
                Assert.Empty(journal.GetProperty("damage").EnumerateArray());
                var rest = Assert.Single((await CliSpm.RunAsync("volume", "list", "--lun", lun.Path, "--json")).Succeeded().Json.EnumerateArray());
                Assert.Equal("kept", rest.GetProperty("alias").GetString());
            }
        });
        TestContext.Current.TestOutputHelper?.WriteLine($"{killed} of {5 * seeds} killed before they ended, {leftovers} left an unfinished volume");
        Assert.True(killed > seeds, $"only {killed} of {5 * seeds} verbs were killed before they ended: the moments are badly chosen");
    }

    [Fact]
    public async Task A_dead_verb_of_another_machine_is_named_with_the_time_to_wait_and_wait_takes_over()
    {
        using var lun = await CliLun.WithDomainAsync();
        var layout = await CliLayout.ReadAsync(lun);
        // A loaded machine may see the lease only when the verb has ended.
        for (var attempt = 1; !await CliSpm.KillAsync(
            () => SpmLease(lun, layout).Timestamp != 0, TimeSpan.Zero, "volume", "create", "--lun", lun.Path, "--size", "512M", "--format", "raw"); attempt++)
        {
            Assert.True(attempt < 10, "none of ten verbs was met while it held the lease");
        }

        // What it left is made to look like another machine's: the same record under another name, as that machine would write it.
        foreach (var host in Enumerable.Range(240, 10))
        {
            var sector = lun.Read(layout.HostId(host), layout.SectorSize);
            if (LeaderRecord.TryParse(LeaderKind.HostId, sector, out var lease) == RecordError.None
                && lease!.Timestamp != 0)
            {
                // It decides how long the next command waits.
                Assert.Equal(1, (int)lease.IoTimeoutSeconds);
                (lease with { Resource = LeaseName.Of($"offline-{host}.0123456789abcdef") }).Format(sector);
                lun.Write(layout.HostId(host), sector);
            }
        }
        var taken = (await CliSpm.RunAsync("volume", "create", "--lun", lun.Path, "--size", "1G", "--format", "raw", "--no-zero", "--wait", "--json")).Succeeded();
        Assert.Equal("ready", taken.Json.GetProperty("state").GetString());
        Assert.True(taken.Took >= TimeSpan.FromSeconds(8), $"before the dead command's lease could expire: {taken}");
        var left = (await CliSpm.RunAsync("volume", "list", "--lun", lun.Path, "--json")).Succeeded().Json.EnumerateArray().Where(v => v.GetProperty("state").GetString() != "ready").ToList();
        Assert.All(left, volume => Assert.Equal("initializing", volume.GetProperty("state").GetString()));
    }

    /// <returns>True when the verb left an unfinished volume.</returns>
    static async Task<bool> CheckAsync(CliLun lun, string uuid)
    {
        var check = (await CliSpm.RunAsync("domain", "check", "--lun", lun.Path, "--json")).IsCivil().Json;
        var wrong = check.GetProperty("findings").EnumerateArray().Where(finding => !finding.GetProperty("ok").GetBoolean()).ToList();
        Assert.All(wrong, finding => Assert.True(Excused(finding.GetProperty("text").GetString()!, uuid), check.ToString()));
        if (wrong.Any(finding => IsStale(finding.GetProperty("text").GetString()!)))
        {
            // Stock lvm2 says that one copy is behind, too, and reads the other.
            Assert.Contains("metadata", lun.Lvm.Run("lvs").Output, StringComparison.Ordinal);
        }
        else
        {
            foreach (var line in lun.Lvm.MustRun("vgck").Lines.Concat(lun.Lvm.MustRun("lvs", "-a").Lines))
            {
                Assert.DoesNotContain("WARNING", line.Replace("WARNING: Activation disabled", "", StringComparison.Ordinal), StringComparison.Ordinal);
                Assert.DoesNotContain("inconsist", line, StringComparison.OrdinalIgnoreCase);
            }
        }
        return Find(await CliSpm.RunAsync("volume", "list", "--lun", lun.Path, "--json"), uuid) is { } volume && volume.GetProperty("state").GetString() == "initializing";
    }

    /// <summary>Killed between the two headers one copy is a commit behind, which the next SPM rolls forward (R5).</summary>
    static bool Excused(string finding, string uuid) =>
        finding.StartsWith($"{uuid}: its creation has not completed", StringComparison.Ordinal) || IsStale(finding);

    static bool IsStale(string finding) => finding.Contains("stale: ", StringComparison.Ordinal);

    static JsonElement? Find(CliResult list, string uuid) =>
        list.Succeeded().Json.EnumerateArray().Where(volume => volume.GetProperty("volume").GetString() == uuid).Cast<JsonElement?>().SingleOrDefault();

    static LeaderRecord SpmLease(CliLun lun, CliLayout layout)
    {
        // A read beside a write may be torn: then it is read again.
        while (true)
        {
            if (LeaderRecord.TryParse(LeaderKind.Resource, lun.Read(layout.SpmLease, layout.SectorSize), out var leader) == RecordError.None)
            {
                return leader!;
            }
        }
    }
}
