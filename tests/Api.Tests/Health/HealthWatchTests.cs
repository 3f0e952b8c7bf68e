using OvirtSpm.Contracts;
using OvirtSpm.Health;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Api.Tests.Health;

public sealed class HealthWatchTests
{
    static readonly WarningReply FailedPath = new(WarningReply.Care, "1 of 2 paths failed") { Code = ProblemCode.PathFailed };

    readonly ManualClock clock = new();
    readonly TestPool pool;
    readonly List<HealthWatch> watches;
    readonly List<string> announced = [];

    public HealthWatchTests()
    {
        pool = new TestPool(clock);
        watches = pool.Hosts.ConvertAll(host =>
            new HealthWatch(pool.SeenFrom(host.Id), pool.Events.Add, news => NotifyAsync(host, news), clock));
    }

    [Fact]
    public async Task A_problem_is_announced_once_for_the_pool_and_its_end_by_the_next_SPM()
    {
        pool[3].Warnings.Add(FailedPath);
        await PassAsync(120);
        pool.Leader = 2;
        await PassAsync(120);
        pool[3].Warnings.Clear();
        await PassAsync(120);

        Assert.Equal(["h1: path-failed warning", "h2: path-failed ok"], announced);
        Assert.Equal([false, true, false], watches.Select(watch => watch.Last is not null));
    }

    [Fact]
    public async Task A_short_problem_is_not_announced_and_one_that_spreads_is_announced_again()
    {
        pool[3].Warnings.Add(FailedPath);
        await PassAsync(30);
        pool[3].Warnings.Clear();
        await PassAsync(60);
        Assert.Empty(announced);

        pool[3].Warnings.Add(FailedPath);
        await PassAsync(60);
        pool[2].Warnings.Add(FailedPath);
        await PassAsync(600);
        Assert.Equal(["h1: path-failed warning", "h1: path-failed warning"], announced);
    }

    [Fact]
    public async Task A_problem_that_has_eased_is_announced_when_it_gets_worse_again()
    {
        pool[2].Warnings.Add(FailedPath);
        pool[3].Warnings.Add(FailedPath);
        await PassAsync(60);
        pool[2].Warnings.Clear();
        await PassAsync(60);
        pool[1].Warnings.Add(FailedPath);
        await PassAsync(60);

        Assert.Equal(["h1: path-failed warning", "h1: path-failed warning"], announced);
    }

    [Fact]
    public async Task A_problem_of_a_stopped_node_does_not_hide_the_same_problem_on_another_host()
    {
        pool[2].Warnings.Add(FailedPath);
        await PassAsync(60);
        pool[2].State = "free";
        await PassAsync(900);
        pool[3].Warnings.Add(FailedPath);
        await PassAsync(900);

        Assert.Equal(["h1: path-failed warning", "h1: node-stopped warning", "h1: path-failed warning"], announced);
    }

    [Fact]
    public async Task A_problem_does_not_end_while_the_node_that_reported_it_is_stopped_with_disks_in_use()
    {
        pool[2].Warnings.Add(FailedPath);
        await PassAsync(60);
        pool[2].State = "free";
        await PassAsync(900);

        Assert.Equal(["h1: path-failed warning", "h1: node-stopped warning"], announced);
    }

    [Fact]
    public async Task A_problem_does_not_end_while_its_host_restarts()
    {
        pool[3].Warnings.Add(FailedPath);
        await PassAsync(60);
        pool[3].Answers = pool[3].HoldsHostId = false;
        await PassAsync(90);
        pool[3].Answers = true;
        await PassAsync(60);

        Assert.Equal(["h1: path-failed warning"], announced);
    }

    [Fact]
    public async Task Without_an_SPM_the_first_host_that_answers_reports()
    {
        pool[2].Maintenance = pool[3].Maintenance = true;
        pool[1].Answers = false;
        pool[1].State = "dead";
        pool.VacantSeconds = 1;
        await PassAsync(120);
        Assert.Equal(["h2: no-spm critical", "h2: host-lost warning"], announced);

        pool[2].Maintenance = pool[3].Maintenance = false;
        pool.Leader = 3;
        pool.VacantSeconds = null;
        await PassAsync(120);
        Assert.Equal(2, announced.Count);

        pool[1].Answers = true;
        pool[1].State = "live";
        await PassAsync(120);
        Assert.Equal(["h3: host-lost ok", "h3: no-spm ok"], announced[2..].Order());
    }

    [Fact]
    public async Task A_problem_that_returns_during_an_incident_is_announced_again()
    {
        pool[3].State = "dead";
        for (var round = 0; round < 2; round++)
        {
            pool[2].Warnings.Add(new(WarningReply.Bad, "guest 'vm' is paused") { Code = ProblemCode.GuestPaused, Guest = "vm" });
            await PassAsync(60);
            pool[2].Warnings.Clear();
            await PassAsync(60);
        }

        Assert.Equal(["h1: guest-paused critical", "h1: host-lost warning", "h1: guest-paused critical"], announced);
    }

    [Fact]
    public async Task A_host_that_renews_but_does_not_answer_is_announced_once_a_failover_would_be_over()
    {
        pool[3].Answers = false;
        await PassAsync(180);
        Assert.Empty(announced);

        await PassAsync(45);
        Assert.Equal(["h1: unchecked unknown"], announced);
    }

    [Theory]
    [InlineData(8)]
    [InlineData(100)]
    public async Task While_the_SPM_is_dead_the_calls_grow_only_with_the_hosts(int hosts)
    {
        var large = new TestPool(clock, hosts) { LeaderSilentSeconds = 60 };
        large[1].Answers = false;
        var all = large.Hosts[1..].ConvertAll(host =>
            new HealthWatch(large.SeenFrom(host.Id), large.Events.Add, news => NotifyAsync(host, news), clock));

        foreach (var watch in all)
        {
            await watch.StepAsync();
        }

        Assert.Same(all[0], Assert.Single(all, watch => watch.Last is not null));
        Assert.InRange(large.Calls, hosts, 8 * hosts);
    }

    [Fact]
    public async Task When_every_host_has_lost_the_storage_one_of_them_reports()
    {
        pool.StorageHangs = true;
        pool.Hosts.ForEach(host => host.Margin = 0);
        await PassAsync(120);

        Assert.Equal(["h1: no-spm critical", "h1: no-host-id critical", "h1: unchecked unknown"], announced);
    }

    [Fact]
    public async Task With_backups_only_the_SPM_lists_the_volumes_and_once_a_minute()
    {
        pool[2].Backups.Add(TestPool.BackupOfDb(pool.Now));
        await PassAsync(600);

        Assert.Equal(10, pool.VolumeListings);
    }

    [Fact]
    public async Task A_fenced_host_is_not_announced_with_the_disks_that_have_left_it()
    {
        (pool[2].State, pool[2].Answers, pool[2].IsFenced) = ("fail", false, true);
        await PassAsync(15);
        pool.Guests[0].HostId = 1;
        await PassAsync(120);

        Assert.Equal(["h1: host-lost warning"], announced);
        Assert.Equal("warning: 'h2' is lost", Assert.Single(pool.Events).Text);
    }

    async Task PassAsync(int seconds)
    {
        for (var passed = 0; passed < seconds; passed += 15)
        {
            foreach (var host in pool.Hosts.Where(host => host.Answers))
            {
                await watches[host.Id - 1].StepAsync();
            }
            clock.Pass(TimeSpan.FromSeconds(15));
        }
    }

    Task<IReadOnlyList<string>> NotifyAsync(TestHost host, Announcement news)
    {
        announced.Add($"{host.Name}: {news.Mark.Code} {news.Mark.Severity}");
        return Task.FromResult<IReadOnlyList<string>>([]);
    }
}
