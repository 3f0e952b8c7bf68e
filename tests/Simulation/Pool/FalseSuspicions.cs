namespace OvirtSpm.Simulation.Pool;

/// <summary>Stalls the SPM for long enough to be deposed, mostly in the middle of a commit whose write lands much later.</summary>
/// <remarks>Now and then any host is away for long enough to be fenced instead.</remarks>
internal sealed class FalseSuspicions(PoolWorld world, TimeSpan until)
{
    public void Begin() => world.Scheduler.After(Draw(20_000, "time to the next stall"), () =>
    {
        if (world.Scheduler.Now >= until)
        {
            return;
        }

        var any = world.Hosts[world.Choice.Pick(world.Hosts.Length, "who stays away")];
        if (any.Guests.FirstOrDefault(guest => guest.IsServed) is { } needed && world.Choice.Pick(3, "a host stays away") == 0)
        {
            var fault = world.Choice.Pick(2, "away how") == 0 ? PoolFault.Reset : PoolFault.Cut;
            Strike(any, fault, world.Timing.Expiry + Draw(30_000, "away"));
            world.Scheduler.After(world.Timing.Expiry + Draw(15_000, "needed after"), () => Restart(needed.Volume));
        }
        else if (world.Leader is { } spm)
        {
            Stall(spm);
        }

        Begin();
    });

    /// <summary>A manager starts the guest of a host that is away on the SPM's host.</summary>
    private void Restart(string volume)
    {
        var spm = world.Leader;
        spm?.Post(() => Activate(spm, volume));
    }

    private async void Activate(PoolHost host, string volume)
    {
        try
        {
            await host.ActivateAsync(volume);
        }
        catch (Exception refused) when (refused is Contracts.Refusal or IOException)
        {
            world.Trace(0, refused.Message);
        }
    }

    private void Stall(PoolHost spm)
    {
        var length = TimeSpan.FromSeconds(3) + Draw(4000 << world.Choice.Pick(4, "stalled for"), "stalled for");
        var fault = world.Choice.Pick(6, "stalled how") switch
        {
            0 => PoolFault.Cut,
            1 => PoolFault.Reset,
            _ => PoolFault.Freeze,
        };
        if (world.Choice.Pick(4, "stalled at once") == 0)
        {
            Strike(spm, fault, length);
            return;
        }

        var at = world.Choice.Pick(6, "stalled in what") == 0 ? AimedAt.Records : AimedAt.Commit;
        spm.Aim = new PoolAim(at, world.Choice.Pick(4, "which of them"), io =>
        {
            io.Held = world.Choice.Pick(4, "the write is held") == 0 ? io.Held : length + Draw(4000, "held for") - TimeSpan.FromSeconds(2);
            world.Scheduler.After(TimeSpan.FromMicroseconds(world.Choice.Pick(1000, "into the write")), () => Strike(spm, fault, length));
        });
    }

    private void Strike(PoolHost host, PoolFault fault, TimeSpan length)
    {
        if (world.Scheduler.Now < until && host is { IsUp: true, IsFrozen: false, Path.IsDown: false })
        {
            PoolStrike.At(world, host, fault, length);
            world.Scheduler.After(TimeSpan.FromSeconds(4.5), Churn);
        }
    }

    /// <summary>R35: the interim SPM of a busy pool goes round the ring. A tag stands in for its many extends.</summary>
    private void Churn()
    {
        if (world.Leader is { LeadingTerm: { Fence.Deposed: not null } term } spm && world.Choice.Pick(3, "a busy interim") == 0)
        {
            spm.Post(async () =>
            {
                for (var commit = 0; commit < 40; commit++)
                {
                    await term.Worker.SubmitAsync("churn", draft =>
                        draft.Tags.Contains("churn") ? draft.ChangeVgTags(["churn"], []) : draft.ChangeVgTags([], ["churn"]));
                }
            });
        }
    }

    private TimeSpan Draw(int mostMilliseconds, string what) => TimeSpan.FromMilliseconds(world.Choice.Pick(mostMilliseconds, what));
}
