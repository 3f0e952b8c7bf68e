using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests;

/// <summary>Whatever the agent of a libvirt guest does, its task ends, says what happened, and leaves the guest thawed.</summary>
public sealed class QuiescenceTests : IDisposable
{
    readonly GuestSite site = new();
    GuestTask task = null!;
    bool? wasFrozenAtMoment;

    public QuiescenceTests()
    {
        Run(agentState: "connected");
        UseScriptedAgent();
    }

    GuestHost Host => site.World.Source;

    LiveHost Live => Host.Attachments!.Host;

    ScriptedAgent Agent => Host.Libvirt.Agent;

    public void Dispose() => site.Dispose();

    [Fact]
    public void The_guest_is_frozen_at_the_moment_and_thawed_after_it()
    {
        var status = site.World.Await(Begin("must"));

        Assert.Equal((true, true, false), (wasFrozenAtMoment, status.Frozen, Agent.IsFrozen));
        Assert.False(task.Note.MustThaw);
    }

    [Fact]
    public void The_reported_pause_includes_a_slow_freeze()
    {
        Agent.Hang();
        var running = Begin("must");
        site.Wait(5);
        Agent.Recover();

        Assert.InRange(site.World.Await(running).PauseMilliseconds ?? 0, 4900, 5500);
    }

    [Fact]
    public void A_paused_guest_is_not_asked()
    {
        var status = site.World.Await(Begin("try", runStatus: "paused"));

        Assert.Equal((false, "the guest was not running", true), (status.Frozen, status.WhyNotFrozen, status.AgentFailed));
        Assert.Empty(Agent.Commands);
    }

    [Fact]
    public void A_guest_without_an_agent_is_no_failure()
    {
        Run(agentState: "disconnected");

        var status = site.World.Await(Begin("try"));

        Assert.Equal((false, false), (status.Frozen, status.AgentFailed));
        Assert.Empty(Agent.Commands);
    }

    [Fact]
    public void A_refused_freeze_is_reported_with_the_words_of_the_agent_and_needs_no_thaw()
    {
        Agent.FreezeError = "failed to open /data: Permission denied";

        var status = site.World.Await(Begin("try"));

        Assert.True(status.AgentFailed);
        Assert.EndsWith("failed to open /data: Permission denied", status.WhyNotFrozen);
        Assert.Equal(["freeze"], Agent.Commands);
        Assert.Contains("Nothing was changed", Assert.Throws<Refusal>(() => site.World.Await(Begin("must"))).Message);
    }

    [Fact]
    public void A_freeze_that_hangs_is_named_ends_after_a_minute_and_is_thawed_when_it_completes()
    {
        Agent.Hang();
        var running = Begin("try");
        site.Wait(55);
        Assert.Contains("has not completed the freeze", task.Status.Waits);
        site.Wait(6);
        Assert.True(running.IsCompleted);
        Assert.Equal((false, true), (task.Status.Frozen, task.Status.AgentFailed));
        Assert.Single(Live.Thaws.Warnings);

        Assert.Contains("earlier freeze", site.World.Await(Begin("try")).WhyNotFrozen);
        Recover();

        Assert.Equal(["freeze", "thaw"], Agent.Commands);
        Assert.False(Agent.IsFrozen);
        Assert.Empty(Live.Thaws.Warnings);
    }

    [Fact]
    public void A_cancelled_task_stops_waiting_and_skips_its_moment()
    {
        Agent.Hang();
        var running = Begin("must");
        site.Wait(3);

        task.Cancel();
        site.Wait(1);

        Assert.True(running.IsCompletedSuccessfully);
        Assert.Null(wasFrozenAtMoment);
        Recover();
        Assert.False(Agent.IsFrozen);
    }

    [Fact]
    public void The_next_process_of_the_node_thaws_a_freeze_that_has_completed_meanwhile()
    {
        Agent.Hang();
        site.World.Await(Begin("try"));
        var killed = Live;

        Host.KillNode();
        Agent.Recover();
        site.World.RunUntil(() => Live != killed, "the next node");
        UseScriptedAgent();
        site.World.RunUntil(() => Agent.Commands.Contains("thaw"), "the thaw");

        Assert.False(Agent.IsFrozen);
    }

    [Fact]
    public void A_freeze_that_has_expired_does_not_count()
    {
        Agent.ThawError = "fsfreeze is limited up to 10 seconds";

        var status = site.World.Await(Begin("try"));

        Assert.Equal((false, true), (status.Frozen, status.AgentFailed));
        Assert.Contains("10 seconds", status.WhyNotFrozen);
        site.Wait(1);
        Agent.ThawError = "fsfreeze is limited up to 10 seconds";
        Assert.Contains("was not quiesced", Assert.Throws<Refusal>(() => site.World.Await(Begin("must"))).Message);
    }

    void Recover()
    {
        Host.Process.Deliver(Agent.Recover);
        site.Wait(1);
    }

    void Run(string agentState) => Host.Libvirt.Run(DomainXml.Parse($"""
        <domain><name>vm</name><uuid>{GuestSite.Uuid}</uuid><devices>
        <channel><target name='org.qemu.guest_agent.0' state='{agentState}'/></channel></devices></domain>
        """));

    LibvirtAgent NewAgent() => new(Guid.Parse(GuestSite.Uuid), Host.Libvirt);

    /// <summary>The guest has no QEMU through which the node would find its agent.</summary>
    void UseScriptedAgent() => Live.Thaws = new OwedThaws(Live, _ => Task.FromResult<IGuestAgent?>(NewAgent()));

    Task<GuestProgress> Begin(string mode, string runStatus = "running")
    {
        task = new GuestTask(new TaskNote(LiveMark.TaskOf(2, 1), "backup", "vm", "libvirt:vm", []), Live.Notes, Live.Clock);
        return Host.CallAsync(async _ =>
        {
            await new Quiescence(Live, task, NewAgent()).RunAsync(mode, () => Task.FromResult(runStatus), () =>
            {
                wasFrozenAtMoment = Agent.IsFrozen;
                return Task.CompletedTask;
            });
            Live.Notes.Remove(task.Id);
            return task.Status;
        });
    }
}
