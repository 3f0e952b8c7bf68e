using System.Text;
using OvirtSpm.Contracts;
using OvirtSpm.Linux.Processes;
using OvirtSpm.SpmNode.Tests.Hooks;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Linux.Tests.Processes;

public sealed class FenceAgentsTests : IDisposable
{
    const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    readonly HookScripts scripts = new();

    public void Dispose() => scripts.Dispose();

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public async Task Options_reach_the_agent_on_its_input_however_the_file_was_saved(string encoding)
    {
        var agents = Configure(
            "note \"arguments: $#\"; note $(cat); exit 2", "# the BMC\r\n IP = 10.0.0.2 \r\n\r\npassword=a=b#ü\r\n",
            Encoding.GetEncoding(encoding));
        Assert.False(await agents.Of("b").IsOnAsync());
        Assert.Equal(["arguments: 0", "ip=10.0.0.2 password=a=b#ü action=status"], scripts.Noted);
    }

    [Fact]
    public async Task A_failure_is_reported_without_the_values_that_may_be_secret()
    {
        var agents = Configure("echo \"cannot use $(cat | tr '\\n' ' ')\" >&2; exit 1", "ip=10.0.0.2\npasword=hunter2\n");
        var refusal = await Assert.ThrowsAsync<Refusal>(() => agents.Of("b").SwitchAsync(on: false));
        Assert.EndsWith("exited with 1: cannot use ip=10.0.0.2 pasword=*** action=off", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_failure_is_reported_by_its_logged_errors_alone()
    {
        var agents = Configure("printf '%s\\n' '  import pipes' '10:00:00,000 ERROR: Failed: no route' '' >&2; exit 1", "");
        var refusal = await Assert.ThrowsAsync<Refusal>(agents.Of("b").IsOnAsync);
        Assert.EndsWith("exited with 1: 10:00:00,000 ERROR: Failed: no route", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("action=reboot\n", "sets an action")]
    [InlineData("hunter2\n", "line 2 of")]
    [InlineData("agent=fence_other\n", "exactly one agent")]
    public async Task A_file_that_cannot_be_meant_runs_nothing(string options, string cause)
    {
        var refusal = await Assert.ThrowsAsync<Refusal>(() => Configure("note ran", options).Of("b").SwitchAsync(on: false));
        Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(scripts.Noted);
    }

    [Fact]
    public async Task The_agent_may_be_quoted_and_a_failure_names_a_value_with_an_inline_comment()
    {
        var (agents, file) = (Configure("exit 1", ""), Path.Combine(scripts.Folder, "fence/b"));
        File.WriteAllText(file, $"agent=\"{File.ReadAllText(file).Split('=')[1].Trim()}\" # IPMI\npassword=hunter2 # old\n");
        var refusal = await Assert.ThrowsAsync<Refusal>(() => agents.Of("b").SwitchAsync(on: false));
        Assert.Contains("'password' includes the text after '#'", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_that_others_can_read_is_refused()
    {
        var agents = Configure("note ran", "");
        File.SetUnixFileMode(Path.Combine(scripts.Folder, "fence/b"), Private | UnixFileMode.OtherRead);
        Assert.Contains("chmod 600", (await Assert.ThrowsAsync<Refusal>(agents.Of("b").IsOnAsync)).Message, StringComparison.Ordinal);
        Assert.False(agents.Has("../fence/b"));
    }

    [Theory]
    [InlineData("""echo '<action name="on" automatic="1"/>'""", false)]
    [InlineData("""echo "<action on_target='1' name='on'/>" """, false)]
    [InlineData("""echo '<action name="on" automatic="0"/><action name="off" automatic="1"/>'""", true)]
    [InlineData("echo unknown action; exit 1", true)]
    public async Task An_agent_that_cuts_a_fabric_is_refused(string script, bool isAccepted)
    {
        var refusal = await Record.ExceptionAsync(() => Configure($"note $(cat); {script}", "").Of("b").RequirePowerAgentAsync());
        Assert.Equal(isAccepted ? null : RefusalCode.Unsupported, ((Refusal?)refusal)?.Code);
        Assert.Equal(["action=metadata"], scripts.Noted);
    }

    [Fact]
    public async Task An_agent_that_hangs_is_killed()
    {
        var clock = new ManualClock();
        var switching = Configure("sleep 1000", "", clock: clock).Of("b").SwitchAsync(on: false);
        clock.Pass(FenceAgents.Limit);
        Assert.Contains("was killed", (await Assert.ThrowsAsync<Refusal>(() => switching)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_default_file_covers_the_hosts_without_a_file_and_gets_their_names()
    {
        var (agents, folder) = (Configure("note $(cat)", "sbd=trusted\n"), Path.Combine(scripts.Folder, "fence"));
        Assert.False(agents.Has("c"));
        File.Copy($"{folder}/b", $"{folder}/default");
        Assert.True(agents.Has("c") && await agents.Of("c").IsOnAsync() && await agents.Of("b").IsOnAsync());
        Assert.Equal(["sbd=trusted port=c action=status", "sbd=trusted action=status"], scripts.Noted);
        Assert.Equal(["b"], agents.Hosts);
        await File.AppendAllTextAsync($"{folder}/default", "Plug=3\n");
        var refusal = await Assert.ThrowsAsync<Refusal>(() => agents.Of("c").SwitchAsync(on: false));
        Assert.Contains("sets the port itself", refusal.Message);
    }

    FenceAgents Configure(string script, string options, Encoding? encoding = null, TimeProvider? clock = null)
    {
        var (agent, folder) = (scripts.Add("agent", script), Directory.CreateDirectory(Path.Combine(scripts.Folder, "fence")).FullName);
        File.WriteAllText(Path.Combine(folder, "b"), $"agent={agent}\n{options}", encoding ?? Encoding.UTF8);
        File.SetUnixFileMode(Path.Combine(folder, "b"), Private);
        return new FenceAgents(folder, clock ?? TimeProvider.System, Native.geteuid());
    }
}

file static class OnlyAgent
{
    public static FenceAgent Of(this FenceAgents agents, string host) => Assert.Single(Assert.Single(agents.LevelsOf(host)).Agents);
}
