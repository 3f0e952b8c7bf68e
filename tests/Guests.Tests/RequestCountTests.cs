using OvirtSpm.Api.Http;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Guests.Tests.Model;
using OvirtSpm.Health;
using OvirtSpm.Linux;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Guests.Tests;

/// <summary>A job for one guest costs the same number of storage requests, on all hosts together, however many guests there are.</summary>
public sealed class RequestCountTests(ITestOutputHelper output)
{
    const int FewGuests = 5, ManyGuests = 50;

    /// <summary>Some guests share the key under which a change is announced. One request for each guest would exceed this.</summary>
    const int Tolerance = 20;

    /// <summary>The nodes' periodic work repeats within this time.</summary>
    const int PeriodSeconds = 60;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void No_job_needs_more_requests_in_a_pool_that_is_ten_times_as_large(bool inDirectory)
    {
        var few = CountJobs(FewGuests, inDirectory);
        var many = CountJobs(ManyGuests, inDirectory);

        var report = string.Join('\n', few.Select(job => $"{job.Key}: {job.Value} and {many[job.Key]} requests"));
        output.WriteLine(report);
        Assert.All(few.Values, requests => Assert.True(requests > 0, report));
        Assert.All(few, job => Assert.True(many[job.Key] <= job.Value + Tolerance, report));
    }

    [Fact(Explicit = true), Trait("suite", "sim")]
    public void An_idle_pool_needs_no_more_requests_while_600_marked_guests_run()
    {
        var (few, many) = (CountIdleRequests(FewGuests), CountIdleRequests(600));

        output.WriteLine($"figure: {few} requests in an idle quarter of an hour with {FewGuests} marked guests, and {many} with 600");
        Assert.InRange(many, 1, few + Tolerance);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void H18_a_host_lists_what_another_one_has_just_changed(bool inDirectory)
    {
        using var site = new GuestSite(GuestWorld.StartedEmpty(inDirectory));
        var (spm, other) = (site.World.Spm, site.World.Source);
        Register(site, number: 0);
        Assert.Equal(DefinitionReply.Stopped, Assert.Single(List(site, spm)).State);

        site.Start(other);
        Assert.Equal(DefinitionReply.Running, Assert.Single(List(site, spm)).State);
        site.Stop(other);
        Assert.Equal(DefinitionReply.Stopped, Assert.Single(List(site, spm)).State);
    }

    [Fact]
    public void H18_after_the_restart_of_another_node_a_host_reads_only_what_that_has_changed()
    {
        const int Guests = 200;
        var (few, many) = (CountRestartRequests(FewGuests), CountRestartRequests(Guests));

        // The node that restarts reads each record once, with two requests.
        Assert.InRange(many, 1, few + 2 * Guests + Tolerance);
    }

    [Fact]
    public void H18_a_record_is_written_unannounced_only_by_a_host_that_has_never_had_space_for_its_sector()
    {
        using var site = new GuestSite(GuestWorld.StartedEmpty(inDirectory: false));
        var (world, other) = (site.World, site.World.Source);
        Register(site, number: 0);
        var records = PoolDomain.OpenAsync(world.Lun).Result.Group;
        var sector = VolumeExtension.Segments(records, records.Find("spm")!)[0].PvOffsetBytes + SpmLayout.RecordChangesOffsetBytes + 512;
        world.FailWrite = offset => _ = offset == sector ? throw new IOException("no space", Errno.ENOSPC) : 0;
        Assert.Contains("no space", Assert.Throws<Refusal>(() => site.Start(other)).Message);

        world.Lun.Poke(sector, new byte[512]);
        other.KillNode();
        world.Settle();
        site.Start(other);

        Assert.Equal(DefinitionReply.Running, Assert.Single(List(site, world.Spm)).State);
    }

    [Fact]
    public void H18_a_read_of_one_guest_costs_the_next_list_nothing_unless_it_finds_damage()
    {
        using var site = new GuestSite(GuestWorld.StartedEmpty(inDirectory: false));
        var (world, spm) = (site.World, site.World.Spm);
        Register(site, number: 0);
        var volume = Assert.Single(List(site, spm)).Volume;
        var usual = CountList();

        site.Step(spm, new Find("vm"));
        Assert.Equal(usual, CountList());

        var group = PoolDomain.OpenAsync(world.Lun).Result.Group;
        var start = VolumeExtension.Segments(group, group.Find(volume)!)[0].PvOffsetBytes;
        world.Lun.Poke(start, new byte[512]);
        world.Lun.Poke(start + Records.GuestRecord.HalfBytes, new byte[512]);
        site.Step(spm, new Find("vm"));
        Assert.Equal(DefinitionReply.Damaged, Assert.Single(List(site, spm)).State);

        int CountList()
        {
            var before = world.Requests;
            List(site, spm);
            return world.Requests - before;
        }
    }

    /// <summary>The whole pool runs on the test's thread, and parsing allocates several times the size of the XML.</summary>
    [Fact]
    public void A_question_about_all_guests_parses_no_definition_again()
    {
        using var site = new GuestSite(GuestWorld.StartedEmpty(inDirectory: false));
        var host = site.World.Spm;
        var devices = string.Concat(Enumerable.Range(1, 2000).Select(index => $"<controller type='pci' index='{index}'/>"));
        Register(site, number: 0, devices);
        List(site, host);

        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.True(Assert.Single(List(site, host)).Restart);
        Assert.NotNull(Assert.Single(Assert.Single(site.Step(host, new Users("")).Users!).Disks).Volume);
        var asked = GC.GetAllocatedBytesForCurrentThread();
        DomainXml.ParseElement($"<devices>{devices}</devices>");

        Assert.InRange(asked - before, 0, GC.GetAllocatedBytesForCurrentThread() - asked);
    }

    static int CountRestartRequests(int guestCount)
    {
        using var site = new GuestSite(GuestWorld.StartedEmpty(inDirectory: false));
        var (world, other) = (site.World, site.World.Source);
        for (var number = 0; number < guestCount; number++)
        {
            Register(site, number);
        }
        site.Wait(PeriodSeconds);
        List(site, world.Spm);
        var before = world.Requests;
        site.Start(other);
        other.KillNode();
        world.Settle();
        site.Wait(PeriodSeconds);
        Assert.Single(List(site, world.Spm), guest => guest.State != DefinitionReply.Stopped);
        return world.Requests - before;
    }

    /// <summary>The SPM looks for guests that are down every ten minutes, so the count covers more than that.</summary>
    static int CountIdleRequests(int guestCount)
    {
        using var site = new GuestSite(GuestWorld.StartedEmpty(inDirectory: false));
        var (world, host) = (site.World, site.World.Source);
        for (var number = 1; number <= guestCount; number++)
        {
            Register(site, number);
            site.Step(host, new Define($"vm{number}"));
            var domain = host.Libvirt.Defined.Single(one => one.Name == $"vm{number}");
            site.Step(host, GuestSite.After(site.Hook(host, "prepare", $"{domain.Root}"), domain.Name, $"{domain.Root}"));
            host.Libvirt.Run(domain);
        }
        world.Scheduler.Run(world.Scheduler.Now + TimeSpan.FromMinutes(5), () => false);
        var before = world.Requests;
        world.Scheduler.Run(world.Scheduler.Now + TimeSpan.FromMinutes(15), () => false);
        var requests = world.Requests - before;
        Assert.Equal(guestCount, List(site, world.Spm).Count(guest => guest.State == DefinitionReply.Running));
        return requests;
    }

    static Dictionary<string, int> CountJobs(int guestCount, bool inDirectory)
    {
        using var site = new GuestSite(GuestWorld.StartedEmpty(inDirectory));
        var (world, spm, other) = (site.World, site.World.Spm, site.World.Source);
        for (var number = 0; number < guestCount; number++)
        {
            Register(site, number);
        }
        Dictionary<string, int> counts = [];
        Count("an idle minute", () => site.Wait(PeriodSeconds));
        Count("a start", () => site.Start(other));
        Count("an idle minute with a marked guest that runs", () => site.Wait(PeriodSeconds));
        Count("a backup's questions", () =>
        {
            Assert.Equal(guestCount, site.Step(other, new Users("vm")).Users!.Count);
            Assert.NotNull(site.Step(other, new Export("vm")).Data);
        });
        Count("a verdict that needs the volumes", () => world.Await(spm.CallAsync(async node =>
        {
            var source = new NodePoolSource(node, others: null);
            Assert.NotEmpty(await source.HostsAsync());
            var disks = new DiskIndex(await source.VolumesAsync(ListVolumesRequest.WithoutSizes));
            Assert.Equal(guestCount, disks.Tops.Count(top => top.Alias?.StartsWith("disk", StringComparison.Ordinal) == true));
            return disks;
        })));
        Count("an evacuation", () =>
        {
            Assert.Equal(guestCount, List(site, spm).Count);
            site.Stop(other);
            site.Start(spm);
        });
        Count("a snapshot", () =>
        {
            Ask(site, new VolumeChange.CreateSnapshot("monday", null) { Volume = "disk1" });
            Assert.Single(world.Await(other.CallAsync(node => node.AskAsync(new ListSnapshotsRequest("disk1")))).Snapshots);
        });
        Count("a guest's description", () => world.Await(other.CallAsync(async node =>
        {
            var guest = (await node.Definitions!.StepAsync("vm1", new RecordStep.Read())).Record;
            await node.GuestControl!.LoadAsync("vm1");
            await node.AskAsync(ListVolumesRequest.WithoutSizes);
            return await node.AskAsync(new ListSnapshotsRequest(Assert.Single(guest.Drives).Disk));
        })));
        Count("a deletion", () =>
        {
            foreach (var host in world.Hosts)
            {
                var disk = world.Await(host.CallAsync(node => DiskCatalog.SummaryAsync(node, "disk1")));
                var users = host.CallAsync(node => DependentGuests.OnHostAsync(node, disk));
                Assert.Equal("vm1", Assert.Single(world.Await(users)).Guest);
            }
            Ask(site, new DeleteVolumeRequest("disk1", WithSnapshots: true));
        });
        return counts;

        // Each job starts at the same moment in both pools, and so meets the same periodic work.
        void Count(string job, Action run)
        {
            var start = TimeSpan.FromSeconds(PeriodSeconds * (counts.Count + 2));
            world.Scheduler.Run(start, () => false);
            var before = world.Requests;
            run();
            counts[job] = world.Requests - before;
        }
    }

    /// <summary>Guest 0 is the site's <c>vm</c>.</summary>
    static void Register(GuestSite site, int number, string devices = "")
    {
        var disk = $"{new Guid(number + 1, 0xd15, 0x4000, new byte[8])}";
        Ask(site, new CreateVolumeRequest(disk, Image: disk, 1 << 20, "raw", $"disk{number}"));
        var xml = GuestSite.Xml("", disk, os: "<os/>").Replace("</devices>", $"{devices}</devices>");
        if (number > 0)
        {
            xml = xml.Replace(">vm<", $">vm{number}<").Replace(GuestSite.Uuid, $"{new Guid(number, 0x777, 0x4000, new byte[8])}");
        }
        var local = site.Render(site.World.Source, DomainXml.Parse(xml));
        site.Step(site.World.Source, new Register(local.Name, $"{local.Root}", Restart: true));
    }

    static IReadOnlyList<DefinitionReply> List(GuestSite site, GuestHost host) =>
        site.World.Await(host.CallAsync(node => node.Definitions!.ListAsync()));

    static T Ask<T>(GuestSite site, IPoolRequest<T> request) => site.World.Await(site.World.Spm.CallAsync(node => node.AskAsync(request)));
}
