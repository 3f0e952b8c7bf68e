using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.SpmNode.Tests.Hooks;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Storage.Block.Power;

namespace OvirtSpm.SpmNode.Tests.Cli;

/// <summary>A host with a management controller, and two outlets as its second level. One script is the agent of all three.</summary>
public sealed class FenceLevelTests : IDisposable
{
    readonly HookScripts scripts = new();
    readonly FenceAgents agents;
    readonly string agent;

    public FenceLevelTests()
    {
        agent = scripts.Add("agent", $$"""
            eval "$(grep -E '^(ip|action)=')"; cd '{{scripts.Folder}}'
            [ $action != metadata ] || { [ ! -e $ip.fabric ] || echo '<action name="on" automatic="1"/>'; exit 0; }
            note $action $ip
            [ ! -e $ip.dead ] && [ ! -e $ip.fails-$action ] || { echo "$ip does not answer" >&2; exit 1; }
            case $action in
                off) [ -e $ip.lies ] || touch $ip.off ;;
                on) rm -f $ip.off ;;
                status) [ ! -e $ip.off ] || exit 2 ;;
            esac
            """);
        agents = new FenceAgents(At("fence"), TimeProvider.System, Native.geteuid());
        Configure("b", "ip=bmc");
        Configure("b.level2/left", "ip=left");
        Configure("b.level2/right", "ip=right");
    }

    public void Dispose() => scripts.Dispose();

    [Fact]
    public async Task A_further_level_is_not_run_while_the_first_answers()
    {
        var found = await ReachAsync();
        await found.OffAsync();
        await found.OnAsync();
        Assert.Equal(["status bmc", "off bmc", "status bmc", "on bmc"], scripts.Noted);
        Assert.Null(found.Detour);
    }

    [Fact]
    public async Task R39_all_outlets_report_off_together_before_any_is_switched_on()
    {
        Set("bmc.dead");
        var found = await ReachAsync();
        await found.OffAsync();
        await found.OnAsync();
        Assert.Equal(
            "status bmc, status left, status right, off left, off right, status left, status right, on left, on right",
            string.Join(", ", scripts.Noted));
        Assert.Matches("level 2 was used, because .* bmc does not answer", found.Detour);
    }

    [Theory]
    [InlineData("left.lies", "still on")]
    [InlineData("right.lies", "still on")]
    [InlineData("right.fails-off", "b.level2/right")]
    public async Task R39_one_outlet_that_stays_on_fails_the_fence(string fault, string told)
    {
        Set("bmc.dead", fault);
        var found = await ReachAsync();
        Assert.Contains(told, (await Assert.ThrowsAsync<Refusal>(found.OffAsync)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_outlet_that_cannot_be_switched_on_keeps_no_other_off()
    {
        Set("bmc.dead", "left.fails-on");
        var found = await ReachAsync();
        await found.OffAsync();
        await Assert.ThrowsAsync<Refusal>(found.OnAsync);
        Assert.False(File.Exists(At("right.off")));
    }

    [Theory]
    [InlineData("left.off", false)]
    [InlineData("right.off", false)]
    [InlineData("left.off right.off", true)]
    public async Task H3_a_host_is_off_only_if_all_its_outlets_are(string outlets, bool isOff)
    {
        Set(["bmc.dead", .. outlets.Split(' ')]);
        Assert.Equal(isOff, (await ReachAsync()).WasOff);
    }

    [Theory]
    [InlineData("right.dead")]
    [InlineData("right.fabric")]
    public async Task A_level_with_one_unusable_agent_is_passed_over(string fault)
    {
        Set("bmc.dead", fault);
        Assert.Matches("bmc does not answer.*b.level2/right", (await Assert.ThrowsAsync<Refusal>(ReachAsync)).Message);
        Configure("b.level5/rack", "ip=rack");
        await (await ReachAsync()).OffAsync();
        Assert.Equal(["off rack"], scripts.Noted.Where(line => !line.StartsWith("status", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_host_may_have_only_outlets_or_add_them_to_the_default_file()
    {
        File.Delete(At("fence/b"));
        Configure("b.level2/left~", "ip=old");
        Assert.Equal(["b"], agents.Hosts);
        await ReachAsync();
        Assert.Equal(["status left", "status right"], scripts.Noted);
        Configure("default", "ip=bmc");
        Assert.Equal([1, 2], agents.LevelsOf("b").Select(level => level.Number));
    }

    [Fact]
    public async Task Doctor_asks_every_agent_of_every_level_and_switches_nothing()
    {
        Set("left.dead");
        var findings = await CheckAsync("b");
        Assert.Equal([true, false, true], findings.Select(finding => finding.Ok));
        Assert.Contains("b.level2/left", findings[1].Text, StringComparison.Ordinal);
        Assert.Equal("the agent 'right' of level 2 reports that 'b' is on", findings[2].Text);
        Assert.Equal(["status bmc", "status left", "status right"], scripts.Noted);
    }

    [Theory]
    [InlineData("bmc.off", true, "fence level 1 reports that 'b' is off, but that host is running", null)]
    [InlineData("left.off right.off", true, "fence level 2 reports that 'b' is off, but that host is running", null)]
    [InlineData("left.off", true, null, "the agent 'left' of level 2 reports that 'b' is off, but that host is running")]
    [InlineData("bmc.off left.off right.off", false, null, null)]
    public async Task R39_doctor_fails_a_level_that_calls_a_running_host_off(string states, bool runs, string? wrong, string? note)
    {
        Set(states.Split(' '));
        var findings = await CheckAsync("b", runs);
        Assert.Equal(wrong, findings.SingleOrDefault(finding => !finding.Ok)?.Text[..(wrong?.Length ?? 0)]);
        Assert.Equal(note, findings.SingleOrDefault(finding => finding.IsNote == true)?.Text[..(note?.Length ?? 0)]);
    }

    [Theory]
    [InlineData("left.bak")]
    [InlineData("left.BAK2")]
    [InlineData("left.orig")]
    [InlineData("left.old")]
    [InlineData("left.dpkg-old")]
    [InlineData("left.rpmsave")]
    [InlineData("left.bak.20270104")]
    [InlineData("left.2027-01-04")]
    [InlineData("left_old")]
    [InlineData("left - Copy (2)")]
    [InlineData("#left#")]
    public async Task R39_a_leftover_fails_the_doctor_and_is_never_run(string name)
    {
        Set("bmc.dead");
        Configure($"b.level2/{name}", "ip=stale");
        Assert.Contains(await CheckAsync("b"), finding => !finding.Ok && finding.Text.StartsWith(At($"fence/b.level2/{name} looks like")));
        var found = await ReachAsync();
        await found.OffAsync();
        await found.OnAsync();
        Assert.Contains("off left", scripts.Noted);
        Assert.DoesNotContain(scripts.Noted, line => line.EndsWith("stale", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("pdu-old")]
    [InlineData("left.2")]
    [InlineData("left.rack1.example.org")]
    [InlineData("10.0.1.101")]
    [InlineData("backup")]
    public async Task An_outlet_with_an_ordinary_name_is_switched(string name)
    {
        Set("bmc.dead");
        Configure($"b.level2/{name}", "ip=third");
        await (await ReachAsync()).OffAsync();
        Assert.Contains("off third", scripts.Noted);
    }

    [Fact]
    public async Task R39_a_level_is_passed_over_if_a_leftover_may_stand_for_a_power_supply()
    {
        Set("bmc.dead");
        File.Move(At("fence/b.level2/left"), At("fence/b.level2/left.old"));
        Assert.Contains("left.old looks like a leftover", (await Assert.ThrowsAsync<Refusal>(ReachAsync)).Message);
        Assert.Equal(["status bmc"], scripts.Noted);
    }

    [Fact]
    public void A_leftover_of_a_hosts_file_is_no_host()
    {
        Configure("b.bak", "ip=stale");
        Assert.Equal(["b"], agents.Hosts);
        Assert.Equal(At("fence/b.bak"), Assert.Single(agents.Leftovers).FilePath);
    }

    [Fact]
    public async Task Doctor_fails_two_files_for_one_outlet()
    {
        Configure("b.level2/right", "# the second power supply\nIP = left");
        Assert.Contains("has the same options as", Assert.Single(await CheckAsync("b"), finding => !finding.Ok).Text);
    }

    [Fact]
    public async Task R39_an_outlet_that_was_found_off_stays_off()
    {
        Set("bmc.dead", "left.off");
        var found = await ReachAsync();
        await found.OffAsync();
        await found.OnAsync();
        Assert.Equal((true, false), (File.Exists(At("left.off")), File.Exists(At("right.off"))));
    }

    [Theory]
    [InlineData("c.level2")]
    [InlineData("c.level1/left")]
    [InlineData("c.Level2/left")]
    [InlineData("c.level2/.left")]
    [InlineData("default.level2/left")]
    public void A_level_that_would_not_be_used_is_reported(string file)
    {
        Configure(file, "ip=left");
        Assert.Equal([At($"fence/{file.Split('/')[0]}")], agents.UnusedLevels);
        Assert.False(agents.Has("c"));
    }

    [Fact]
    public async Task H2_doctor_warns_of_SBD_until_it_is_trusted()
    {
        File.Copy(agent, At("fence_sbd"));
        Configure("c", "ip=disk", At("fence_sbd"));
        var findings = await CheckAsync("c");
        Assert.EndsWith($"'sbd=trusted' to {At("fence/c")}", Assert.Single(findings, finding => finding.IsNote == true).Text);
        Assert.All(findings, finding => Assert.True(finding.Ok));
        await File.AppendAllTextAsync(At("fence/c"), "sbd=trusted\r\n");
        Assert.Null(Assert.Single(await CheckAsync("c")).IsNote);
    }

    Task<List<Finding>> CheckAsync(string host, bool runs = true) =>
        new FenceLevelCheck(host, () => Task.FromResult(runs)).RunAsync(agents);

    async Task<HostSwitch> ReachAsync()
    {
        await using var members = new MemberClients(TimeSpan.FromSeconds(1), null, isOpen: true);
        var host = new HostRecord(Guid.Empty, 2, 1, 1, Guid.Empty, Guid.Empty, "b", "", "test", WatchdogKind.None, 0, 1);
        return await new PowerFence(agents, members).ReachAsync(host, []);
    }

    string At(string name) => Path.Combine(scripts.Folder, name);

    void Set(params string[] faults) => Array.ForEach(faults, fault => File.WriteAllText(At(fault), ""));

    void Configure(string file, string options, string? program = null)
    {
        var path = At($"fence/{file}");
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, $"agent={program ?? agent}\n{options}\n");
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }
}
