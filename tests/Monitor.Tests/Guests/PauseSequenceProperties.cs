using FsCheck.Fluent;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Tests.Doubles;

namespace OvirtSpm.Monitor.Tests.Guests;

/// <summary>One guest meets a seeded sequence of pauses, with mixed causes, disks and resume policies.</summary>
/// <remarks><see cref="PausedWorld"/> checks each extend and each kill as it happens.</remarks>
public sealed class PauseSequenceProperties
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [Trait("sweep", "sim")]
    public void Each_pause_is_judged_by_its_own_cause(bool isBorrowed, bool areFiles) => Holds.ForAll(Gen.Choose(0, int.MaxValue), seed =>
    {
        var random = new Random(seed);
        using var world = new PausedWorld(isBorrowed, areFiles, random);
        for (var incident = 0; incident < 6 && !world.IsKilled; incident++)
            Incident(world, random);
    }, tests: Sweep.Count(sample: 2, whole: 8));

    private static void Incident(PausedWorld world, Random random)
    {
        var behavior = (ResumeBehavior)random.Next(3);
        world.Use(behavior);
        // Long enough for the backoff after earlier resumes to end.
        world.Pass(64);

        var isMissed = random.Next(3) == 0;
        if (isMissed)
            world.StopNode();
        var (isFull, isBroken) = random.Next(3) switch { 0 => (true, false), 1 => (false, true), _ => (true, true) };
        var (full, broken) = (random.Next(PausedWorld.WritableDisks), random.Next(PausedWorld.WritableDisks + 1));
        List<Action> causes = [];
        if (isFull)
            causes.Add(() => world.Fill(full));
        if (isBroken)
            causes.Insert(random.Next(causes.Count + 1), () => world.Break(broken));
        causes.ForEach(cause => cause());
        if (isMissed)
            world.StartNode();

        world.Pass(6);
        Assert.Equal("io-error", world.Status);
        var isLong = random.Next(2) == 0;
        if (isLong)
            world.Pass(PausedWorld.KillSeconds + 6);
        if (isBroken && !isFull)
            Assert.Equal(isLong && behavior is ResumeBehavior.Kill, world.IsKilled);
        if (world.IsKilled)
            return;

        world.Repair();
        world.Pass(PausedWorld.KillSeconds + 6);
        if (isFull)
        {
            Assert.Equal("io-error", world.Status);
            world.FreeSpace();
            world.Pass(12);
        }
        // A missed error can hide behind a lack of space, and only QEMU's events are sure to reveal it.
        var mayBeHidden = isFull && (isMissed || world.IsBorrowed);
        if (isBroken && behavior is ResumeBehavior.LeavePaused)
        {
            Assert.True(world.Status == "io-error" || mayBeHidden, "leave_paused was overridden");
            world.ResumeByHand();
        }
        Assert.True(world.Status == "running" || world.IsKilled, world.Detail);
    }
}
