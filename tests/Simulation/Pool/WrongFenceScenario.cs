using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Leases;

namespace OvirtSpm.Simulation.Pool;

/// <summary>R40: a host with a writing guest is suspended, is fenced by an agent that calls it off, and returns.</summary>
internal sealed class WrongFenceScenario(PoolWorld world, WrongFence fault)
{
    /// <summary>One interval between two reads, and the time of a read.</summary>
    private static readonly TimeSpan Reaction = TimeSpan.FromSeconds(1.5);

    private readonly TimeSpan recovery = world.Timing.FailoverBound + world.Timing.JoinHeld + TimeSpan.FromMinutes(1);
    private PoolHost spm = null!, victim = null!;

    /// <summary>Successive seeds go through all faults.</summary>
    public static WrongFence FaultOf(ulong seed) => (WrongFence)(seed % (ulong)Enum.GetValues<WrongFence>().Length);

    private bool IsTagged => FencedBoot.In(world.Group.Tags).Any();

    private bool IsReported =>
        spm.Pool!.Warnings.Any(warning => warning is { Code: ProblemCode.FencedHostRuns, Level: WarningReply.Bad });

    public void Run()
    {
        world.RunUntil(w => FailoverScenario.IsFull(w) && w.Hosts.All(host => host.Node?.Membership.IsValid == true), recovery, "an SPM");
        (spm, world.Agent, world.GuestPauseMilliseconds) = (world.Leader!, AgentBehavior.CallsOff, 500);
        victim = world.Hosts.First(host => host != spm);
        var volume = $"{RandomIdentity.Guid(world.Choice)}";
        Demand(FailoverScenario.Ask(world, new CreateVolumeRequest(volume, null, 128L << 20, "cow", null)) is null,
            "no volume was created");
        Demand(FailoverScenario.Try(world, victim, () => victim.ActivateAsync(volume)) is null, "the volume was not activated");
        world.RunFor(world.Timing.Expiry + TimeSpan.FromMilliseconds(world.Choice.Pick(20_500, "until the fault")));

        world.Trace(0, $"fault: {fault}");
        FenceAndReturn();
        world.RunFor(fault == WrongFence.ClocksWereStopped ? world.Timing.IoTimeout + Reaction : Reaction);
        Demand(!victim.GuestOf(volume).IsServed, "the fenced boot still serves its volume");
        world.RunUntil(_ => IsReported, recovery, "C18, R40: the SPM's report of the fenced boot");
        world.RunUntil(_ => victim.ViewRequests > 0, Reaction, "C18, R40: the SPM's notice to the fenced boot");
        Demand(FailoverScenario.Try(world, victim, () => victim.ActivateAsync(volume)) is not null, "the fenced boot activates a volume");
        DemandNoRole();

        victim.Reset();
        victim.RestartAfter(TimeSpan.FromSeconds(1));
        world.RunUntil(w => FailoverScenario.IsFull(w) && victim.Node?.Membership.IsValid == true, recovery, "the next boot's join");
        world.RunFor(world.Timing.Expiry);
        spm = world.Leader!;
        Demand(!IsReported, "the next boot is reported as fenced");
        Demand(FailoverScenario.Try(world, victim, () => victim.ActivateAsync(volume)) is null, "the next boot cannot use the volume");
    }

    private void FenceAndReturn()
    {
        world.Network.Cuts.Add((spm.Id, victim.Id));
        if (fault == WrongFence.ClocksWereStopped)
        {
            victim.Pause();
        }
        else
        {
            victim.Suspend();
        }

        // The SPM may see the last renewal one interval late.
        var slowest = world.Hosts.Select(host => host.OwnTiming ?? world.Timing).MaxBy(timing => timing.IoTimeout)!;
        world.RunFor(slowest.RenewalInterval + LeaseTiming.CloneWatchTime(slowest.IoTimeout) + Reaction);
        if (fault == WrongFence.TagLandsLate)
        {
            world.AfterAgentOff = () => spm.Aim = new PoolAim(AimedAt.Commit, 0, ReturnDuring);
        }

        var request = new FenceHostRequest { Host = $"{victim.Id}" };
        var refusal = FailoverScenario.Try(world, spm, () => spm.NeedingDiskAsync(() => spm.Pool!.AskAsync(request)));
        Demand(refusal is null && IsTagged, $"the host was not fenced: {refusal?.Message}");
        if (fault == WrongFence.ReturnsAfterExpiry)
        {
            world.RunFor(world.Timing.HostDead);
            Demand(!IsReported, "a fenced boot is reported although it has not renewed");
        }

        if (fault != WrongFence.TagLandsLate)
        {
            Return();
        }
    }

    private void ReturnDuring(SimIo write)
    {
        write.Held = world.Timing.IoTimeout * (0.3 + (world.Choice.Pick(500, "the commit is held") / 1000.0));
        Return();
    }

    private void Return()
    {
        world.Network.Heal();
        if (fault == WrongFence.ClocksWereStopped)
        {
            victim.Thaw();
        }
        else
        {
            victim.Resume();
        }
    }

    /// <summary>With all other hosts gone, only the fenced boot could take the role.</summary>
    private void DemandNoRole()
    {
        var others = world.Hosts.Where(host => host != victim).ToList();
        others.ForEach(host => host.Reset());
        world.RunFor(recovery);
        Demand(world.Leader is null, "the fenced boot has become the SPM");
        others.ForEach(host => host.RestartAfter(TimeSpan.FromSeconds(1)));
    }

    private void Demand(bool holds, string otherwise)
    {
        if (!holds)
        {
            world.Fail($"C18, R40: {otherwise}");
            world.RunFor(TimeSpan.Zero);
        }
    }
}
