namespace OvirtSpm.Simulation.Pool;

/// <summary>R19. The command waits until no node runs; here the timeout changes below running nodes, which keep their old values.</summary>
public sealed class TimeoutChangeTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    /// <summary>The world checks at each event that at most one host would write as SPM.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("suite", "sim")]
    public void While_the_timeout_goes_up_and_down_there_are_never_two_SPMs(ulong seed)
    {
        var world = new PoolWorld(3, seed);
        new PoolClient(world, volumes: 2).Begin();
        foreach (var seconds in (int[])[4, 1, 2, 5, 1])
        {
            var before = world.Acknowledgements;
            world.RunUntil(w => w.Leader is not null && w.Acknowledgements > before, Limit, "an SPM that serves");
            var (old, changing) = (world.Leader!, (Task?)null);
            old.Post(() => changing = old.Pool!.SetTimeoutsAsync(now => now with { IoTimeoutSeconds = seconds }));
            world.RunUntil(_ => changing is { IsCompletedSuccessfully: true }, Limit, "the new timeout");

            old.Freeze();
            foreach (var other in world.Hosts.Where(host => host != old && host.IsUp))
            {
                other.Kill();
                other.RestartAfter(TimeSpan.Zero);
            }
            world.RunUntil(w => w.Leader is { } now && now != old, Limit, "an SPM with the new timeout");

            Assert.Null(old.LeadingTerm);
            Assert.Equal(seconds, world.Leader!.Node!.ControlArea.Timing.IoTimeout.TotalSeconds);
            old.Thaw();
            world.RunFor(TimeSpan.FromSeconds(20));
        }
    }
}
