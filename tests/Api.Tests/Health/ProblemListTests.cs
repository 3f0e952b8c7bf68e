using System.Reflection;
using OvirtSpm.Contracts;
using OvirtSpm.Health;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Api.Tests.Health;

public sealed class ProblemListTests
{
    static readonly string[] Codes =
        [.. typeof(ProblemCode).GetFields(BindingFlags.Public | BindingFlags.Static).Select(field => (string)field.GetRawConstantValue()!)];

    /// <summary>The other codes belong to the warnings that a node has about itself.</summary>
    static readonly Dictionary<string, Case> Cases = new()
    {
        [ProblemCode.NoSpm] = new(Severity.Critical, "h1", pool => pool[1].Answers = false, pool => pool[1].Answers = true),
        [ProblemCode.NoSuccessor] = new(Severity.Warning, "h2", pool => pool[2].Maintenance = pool[3].Maintenance = true,
            pool => pool[3].Maintenance = false),
        [ProblemCode.HostLostWithDisks] = new(Severity.Critical, "db", pool => pool[2].State = "dead", pool => pool[2].State = "live"),
        [ProblemCode.HostLost] = new(Severity.Warning, "h4", pool => pool.Hosts.Add(new(4) { State = "dead" }),
            pool => pool.Hosts.RemoveAt(3)),
        [ProblemCode.NodeStopped] = new(Severity.Warning, "db", pool => pool[2].State = "free", pool => pool[2].State = "live"),
        [ProblemCode.NoHostId] = new(Severity.Critical, "h2", pool => pool[2].Margin = 0, pool => pool[2].Margin = 70),
        [ProblemCode.Restarting] = new(Severity.Note, "h2", pool => pool[2].Answers = pool[2].HoldsHostId = false,
            pool => pool[2].Answers = true),
        [ProblemCode.Maintenance] = new(Severity.Note, "h2", pool => pool[2].Maintenance = true, pool => pool[2].Maintenance = false),
        [ProblemCode.Clock] = new(Severity.Warning, "h2", pool => pool[2].ClockAhead = TimeSpan.FromMinutes(-1),
            pool => pool[2].ClockAhead = TimeSpan.FromSeconds(4)),
        [ProblemCode.Versions] = new(Severity.Note, "h2", pool => pool[2].Build = "1.5.0", pool => pool[2].Build = "1.6.0"),
        [ProblemCode.SpaceForecast] = new(Severity.Note, null, pool => pool.Space = pool.Space with { SecondsToFull = 86400 },
            pool => pool.Space = pool.Space with { SecondsToFull = null }),
        [ProblemCode.BackupFailed] = new(Severity.Warning, "h2", pool => pool[2].Runs.Add(Run(pool) with { Error = "not mounted" }),
            pool => pool[2].Runs[0] = Run(pool)),
        [ProblemCode.BackupOverdue] = new(Severity.Warning, "db", pool => pool[1].Backups.Add(TestPool.BackupOfDb(pool.Now.AddHours(-37))),
            pool => pool[2].Backups.Add(TestPool.BackupOfDb(pool.Now.AddHours(-35)))),
        [ProblemCode.BackupMissing] = new(Severity.Warning, "vm", BackUpAnotherDisk,
            pool => pool[1].Runs[0] = Run(pool) with { Excluded = ["v*"] }),
        [ProblemCode.TaskStuck] = new(Severity.Warning, "db", pool => pool[2].Tasks.Add(Merge(pool.Now.AddMinutes(-31))),
            pool => pool[2].Tasks[0] = Merge(pool.Now.AddMinutes(-29))),
        [ProblemCode.Unchecked] = new(Severity.Unknown, "h2", pool => pool[2].Answers = false, pool => pool[2].Answers = true),
    };

    readonly TestPool pool = new(new ManualClock());

    public static TheoryData<string> AllCodes => [.. Codes];

    [Theory]
    [MemberData(nameof(AllCodes))]
    public async Task Each_code_is_raised_and_cleared_and_has_its_entry_in_the_manual(string code)
    {
        var warning = new WarningReply(WarningReply.Care, $"volume {TestPool.Db} has trouble") { Code = code, Volumes = [TestPool.Db] };
        var (severity, name, raise, clear) = Cases.GetValueOrDefault(code)
            ?? new(Severity.Warning, "db", pool => pool[2].Warnings.Add(warning), pool => pool[2].Warnings.Clear());
        Assert.Empty((await pool.JudgeAsync(on: 3)).Problems);

        raise(pool);
        var raised = await pool.JudgeAsync(on: 3);
        var problem = Assert.Single(raised.Problems, one => one.Code == code);
        Assert.Equal((severity, severity == Severity.Note ? Severity.Ok : severity), (problem.Severity, raised.Verdict));
        Assert.Contains(name, problem.Hosts.Concat(problem.Guests).Concat(problem.Disks).DefaultIfEmpty());
        Assert.DoesNotContain(TestPool.Db, problem.Text);

        clear(pool);
        var cleared = await pool.JudgeAsync(on: 3);
        Assert.Equal(Severity.Ok, cleared.Verdict);
        Assert.DoesNotContain(cleared.Problems, one => one.Code == code);
        Assert.Matches($@"\n\| \[?`{code}`", await File.ReadAllTextAsync(Clone.At("docs/reference/troubleshooting.md")));
    }

    [Theory]
    [InlineData("live")]
    [InlineData("dead")]
    public async Task No_takeover_is_promised_while_the_only_other_host_is_in_maintenance_mode(string stateOfSpm)
    {
        pool.Hosts.RemoveAt(2);
        pool[2].Maintenance = true;
        pool[1].Answers = false;
        pool[1].State = stateOfSpm;

        var problem = (await pool.JudgeAsync(on: 2)).Problems[0];

        Assert.Equal((ProblemCode.NoSpm, "spm host maintenance h2 off"), (problem.Code, problem.Command));
        Assert.DoesNotContain("takes over", problem.Text);
    }

    [Theory]
    [InlineData(5, Severity.Ok)]
    [InlineData(51, Severity.Critical)]
    public async Task An_election_is_a_problem_only_if_it_lasts(double seconds, string verdict)
    {
        pool.Leader = null;
        pool.VacantSeconds = seconds;
        Assert.Equal(verdict, (await pool.JudgeAsync(on: 2)).Verdict);
    }

    [Fact]
    public async Task A_revert_hides_its_consequences_only_until_an_SPM_uses_the_domain_again()
    {
        var reverted = new TestPool(new ManualClock()) { Leader = null };
        reverted[2].Warnings.Add(new(WarningReply.Bad, "the LUN has gone back in time") { Code = ProblemCode.StorageReverted });
        reverted[3].Maintenance = true;
        Assert.Equal([ProblemCode.StorageReverted], (await reverted.JudgeAsync()).Problems.Select(problem => problem.Code));

        reverted.Leader = 1;

        Assert.Contains((await reverted.JudgeAsync()).Problems, problem => problem.Code == ProblemCode.Maintenance);
    }

    [Fact]
    public async Task A_host_that_is_cut_off_from_the_network_is_reported_as_unreachable()
    {
        pool[3].Answers = false;
        pool[1].Warnings.Add(new(WarningReply.Care, "cannot reach 'h3'") { Code = ProblemCode.Unreachable, HostId = 3 });

        Assert.Equal([ProblemCode.Unreachable, ProblemCode.Unchecked], (await pool.JudgeAsync()).Problems.Select(problem => problem.Code));
    }

    [Fact]
    public async Task A_node_that_has_just_joined_neither_blames_the_hosts_that_do_not_accept_it_yet_nor_calls_them_well()
    {
        pool[1].Answers = pool[2].Answers = false;
        pool[3].JoinedSeconds = 3;
        Assert.Equal(
            ["the state of 'h1' is not known", "the state of 'h2' is not known"],
            (await pool.JudgeAsync(on: 3)).Problems.Select(problem => problem.Title));

        pool[3].JoinedSeconds = 30;
        Assert.Contains((await pool.JudgeAsync(on: 3)).Problems, problem => problem.Code == ProblemCode.NoSpm);
    }

    [Fact]
    public async Task A_restart_is_quiet_in_each_phase_although_the_only_successor_has_a_guest_and_the_newest_backup()
    {
        pool.Hosts.RemoveAt(2);
        pool[1].Backups.Add(TestPool.BackupOfDb(pool.Now.AddDays(-9)));
        pool[2].Backups.Add(TestPool.BackupOfDb(pool.Now));
        pool[1].Warnings.Add(new(WarningReply.Care, "cannot reach it") { Code = ProblemCode.Unreachable, HostId = 2 });
        Action<TestHost>[] phases =
        [
            host => host.Answers = host.HoldsHostId = false,
            host => (host.State, host.Since) = ("free", 20),
            host => (host.State, host.Answers, host.Margin, host.RestartingSeconds) = ("unknown", true, 0, 15),
        ];
        foreach (var phase in phases)
        {
            phase(pool[2]);
            Assert.Equal(ProblemCode.Restarting, Assert.Single((await pool.JudgeAsync()).Problems).Code);
        }
        pool[1].Warnings.Clear();
        Assert.Equal(Severity.Ok, (await pool.JudgeAsync(on: 2)).Verdict);
    }

    [Fact]
    public async Task Without_its_storage_a_host_still_asks_the_others_and_does_not_say_that_all_is_well()
    {
        pool.StorageHangs = true;
        Assert.Equal(Severity.Unknown, (await pool.JudgeAsync(on: 3)).Verdict);

        pool[2].Warnings.Add(new(WarningReply.Bad, "no usable path") { Code = ProblemCode.PathFailed });
        Assert.Equal(Severity.Critical, (await pool.JudgeAsync(on: 3)).Verdict);
    }

    [Fact]
    public async Task A_paused_guest_has_one_entry_that_names_its_disk_and_its_cause_once()
    {
        pool[2].Warnings.Add(new(WarningReply.Bad, $"volume {TestPool.Db} cannot be extended: no room")
        {
            Code = ProblemCode.ExtendRefused, Volumes = [TestPool.Db], Cause = "no room",
        });
        var paused = Paused("vm", $"because volume {TestPool.Db} is out of space: no room");
        pool[2].Warnings.Add(paused with { Volumes = [TestPool.Db], Cause = "no room" });

        var problem = Assert.Single((await pool.JudgeAsync()).Problems);

        Assert.Equal("on 'h2': guest 'vm' is paused because disk 'db' is out of space: no room", problem.Text);
        Assert.Equal("guest 'vm' is paused because disk 'db' is out of space: no room", problem.Warning);
    }

    [Fact]
    public async Task The_wording_of_a_warning_does_not_change_the_verdict()
    {
        var refused = new WarningReply(WarningReply.Bad, "one wording") { Code = ProblemCode.ExtendRefused, Volumes = [], Cause = "full" };
        pool[2].Warnings.AddRange([refused, Paused("vm", "in other words") with { Volumes = [TestPool.Db], Cause = "full" }]);
        pool[3].Warnings.Add(new(WarningReply.Care, $"volume {TestPool.Db} is quoted") { Code = ProblemCode.Storage, Volumes = [] });

        var problems = (await pool.JudgeAsync()).Problems;

        Assert.Equal([(ProblemCode.GuestPaused, "db"), (ProblemCode.Storage, null)],
            problems.Select(problem => (problem.Code, problem.Disks.SingleOrDefault())));
    }

    [Fact]
    public async Task Hundreds_of_paused_guests_share_an_entry()
    {
        pool[2].Warnings.AddRange(Enumerable.Range(0, 300).Select(number => Paused($"vm{number}", "on a storage error")));

        var problem = Assert.Single((await pool.JudgeAsync()).Problems);

        Assert.Equal(("300 guests are paused", 300), (problem.Title, problem.Guests.Count));
        Assert.InRange(problem.Text.Length, 1, 200);
    }

    [Fact]
    public async Task A_new_guest_waits_for_the_next_night_on_a_host_that_backs_up_all()
    {
        pool[1].Backups.Add(new(new("other"), pool.Now));
        pool[2].Runs.Add(Run(pool));
        Assert.Empty((await pool.JudgeAsync()).Problems);
    }

    [Theory]
    [InlineData(14, false, Severity.Note)]
    [InlineData(16, false, Severity.Warning)]
    [InlineData(600, true, Severity.Note)]
    public async Task A_stopped_host_is_listed_and_warned_of_once_it_has_missed_its_return(int minutes, bool maintenance, string severity)
    {
        (pool[3].State, pool[3].Since, pool[3].Maintenance) = ("free", minutes * 60, maintenance);

        var problems = (await pool.JudgeAsync()).Problems;

        Assert.Equal((ProblemCode.NodeStopped, severity, "h3"), (problems[0].Code, problems[0].Severity, Assert.Single(problems[0].Hosts)));
        Assert.Equal(maintenance, problems.Any(problem => problem.Code == ProblemCode.Maintenance));
    }

    [Theory]
    [InlineData(35, Severity.Ok)]
    [InlineData(37, Severity.Warning)]
    public async Task A_backup_is_not_overdue_while_an_absent_host_may_have_a_newer_one(int hoursAway, string verdict)
    {
        pool[1].Backups.Add(TestPool.BackupOfDb(pool.Now.AddDays(-7)));
        (pool[3].State, pool[3].Since, pool[3].Maintenance) = ("free", hoursAway * 3600, true);
        Assert.Equal(verdict, (await pool.JudgeAsync()).Verdict);
    }

    [Theory]
    [InlineData(30, Severity.Warning)]
    [InlineData(1, Severity.Ok)]
    public async Task An_exclusion_counts_only_if_it_is_newer_than_the_disks_backup(int daysAgo, string verdict)
    {
        pool[2].Backups.Add(TestPool.BackupOfDb(pool.Now.AddDays(-7)));
        pool[1].Runs.Add(Run(pool) with { Excluded = ["db"], Ended = pool.Now.AddDays(-daysAgo) });
        Assert.Equal(verdict, (await pool.JudgeAsync()).Verdict);
    }

    [Fact]
    public async Task A_backup_of_one_disk_is_no_nightly_backup_and_its_remedy_sets_one_up()
    {
        pool[1].Backups.Add(new(new("other"), pool.Now));
        pool[1].Runs.Add(Run(pool) with { Selection = "web", HasSucceeded = true });
        Assert.Empty((await pool.JudgeAsync()).Problems);

        pool[1].Backups[0] = new(new("other"), pool.Now.AddDays(-2));
        var overdue = Assert.Single((await pool.JudgeAsync()).Problems);
        Assert.Contains("set DIRECTORY to /backup", overdue.Text);
        Assert.EndsWith("run 'spm backup forget v'", overdue.Text);
    }

    [Fact]
    public async Task A_node_that_still_adopts_its_volumes_does_not_call_a_silent_host_unreachable()
    {
        var seen = pool.SeenFrom(2);
        var (own, hosts) = (seen.Own(), await seen.HostsAsync());
        var status = own.Status with { RestartingSeconds = 17, JoinedSeconds = null };
        var answers = new Dictionary<int, HostAnswer> { [1] = new(null, "the connection was closed") };
        var state = new PoolState(own with { Status = status }, hosts, answers, pool.Now);

        Assert.Equal(HostCondition.Unknown, state.ConditionOf(hosts.Single(host => host.HostId == 1)));
    }

    [Fact]
    public void A_starting_node_that_lists_no_hosts_yet_does_not_say_that_all_is_well()
    {
        (pool[2].Margin, pool[2].RestartingSeconds) = (0, 1);
        var own = pool.SeenFrom(2).Own();
        var state = new PoolState(
            own with { Status = own.Status with { JoinedSeconds = null } }, [], new Dictionary<int, HostAnswer>(), pool.Now);

        Assert.Equal(Severity.Unknown, ProblemList.Of(state).Verdict);
        Assert.EndsWith("the node of 'h2' is restarting", Assert.Single(ProblemList.Of(state).Problems).Text);
    }

    [Fact]
    public async Task The_doctor_fails_for_its_own_host_and_the_SPM_but_not_for_other_hosts_or_backups()
    {
        pool[2].Maintenance = pool[3].Maintenance = true;
        pool[2].Runs.Add(Run(pool) with { Error = "not mounted" });
        pool[3].Warnings.Add(new(WarningReply.Care, "1 of 2 paths failed") { Code = ProblemCode.PathFailed });
        pool[1].Warnings.Add(new(WarningReply.Care, "space is low") { Code = ProblemCode.Space });
        Assert.Empty(await FailuresAsync(2));
        Assert.Equal([ProblemCode.PathFailed], await FailuresAsync(3));
        Assert.Equal([ProblemCode.Space], await FailuresAsync(1));

        pool[1].Answers = false;
        Assert.Equal([ProblemCode.NoSpm], await FailuresAsync(2));

        async Task<IEnumerable<string>> FailuresAsync(int host) => (await pool.JudgeAsync(host)).Problems
            .Where(problem => !PoolCheck.FindingOf(problem, pool.SeenFrom(host).Own().Status).Ok).Select(problem => problem.Code);
    }

    [Fact]
    public async Task A_dead_host_of_a_directory_needs_no_confirmation()
    {
        pool.Kind = "file";
        pool[2].State = "dead";
        Assert.DoesNotContain("confirm-dead", Assert.Single((await pool.JudgeAsync()).Problems).Text);
    }

    [Fact]
    public async Task A_warning_without_a_code_counts_and_a_healthy_pool_lists_no_volumes()
    {
        pool[2].Warnings.Add(new(WarningReply.Bad, "something"));

        var problem = Assert.Single((await pool.JudgeAsync()).Problems);

        Assert.Equal((ProblemCode.Node, Severity.Critical, 0), (problem.Code, problem.Severity, pool.VolumeListings));
    }

    static void BackUpAnotherDisk(TestPool pool)
    {
        pool[1].Backups.Add(new(new("other"), pool.Now));
        pool[1].Runs.Add(Run(pool));
    }

    static WarningReply Paused(string guest, string why) =>
        new(WarningReply.Bad, $"guest '{guest}' is paused {why}") { Code = ProblemCode.GuestPaused, Guest = guest };

    static BackupRunReply Run(TestPool pool) => new(BackupRunReply.All, "/backup") { Ended = pool.Now };

    static TaskReply Merge(DateTimeOffset progressed) => new("2-1", "merge", TestPool.Db, "running", 0.5, true) { Progressed = progressed };

    /// <param name="Name">A host, guest or disk that the problem must name.</param>
    sealed record Case(string Severity, string? Name, Action<TestPool> Raise, Action<TestPool> Clear);
}
