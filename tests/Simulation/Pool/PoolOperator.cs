using OvirtSpm.Contracts;

namespace OvirtSpm.Simulation.Pool;

/// <summary>An operator who trims the pool, reads disks through any host that has a term, and replaces machines.</summary>
internal sealed class PoolOperator(PoolWorld world, TimeSpan until)
{
    public void Begin() => world.Scheduler.After(TimeSpan.FromMilliseconds(world.Choice.Pick(3000, "the operator's next command")), () =>
    {
        if (world.Scheduler.Now >= until)
        {
            return;
        }

        var any = world.Hosts[world.Choice.Pick(world.Hosts.Length, "the operator's host")];
        switch (world.Choice.Pick(8, "the operator's command"))
        {
            case < 2 when world.Leader is { } spm:
                Trim(spm);
                break;
            case 2 when world.Leader is { } spm && any != spm && any is { IsUp: true, IsFrozen: false } && !any.Guests.Any():
                Replace(any, spm);
                break;
            default:
                // A frozen SPM gets the request when it resumes, and may have been deposed by then.
                Array.ForEach(Array.FindAll(world.Hosts, host => host.HasTerm), Read);
                break;
        }

        Begin();
    });

    private void Trim(PoolHost spm)
    {
        if (spm.Aim is null && world.Choice.Pick(8, "the SPM dies in the trim") == 0)
        {
            spm.Aim = new PoolAim(AimedAt.Commit, world.Choice.Pick(8, "at which write"), _ => world.Scheduler.After(TimeSpan.Zero, () =>
            {
                if (world.Scheduler.Now < until && spm is { IsUp: true, IsFrozen: false, Path.IsDown: false })
                {
                    PoolStrike.At(world, spm, PoolFault.Reset, world.Timing.FailoverBound + TimeSpan.FromSeconds(15));
                }
            }));
        }

        Ask(spm, new TrimRequest(), () => world.Stats.Trims++);
    }

    private void Read(PoolHost host)
    {
        if (MetadataCheck.VolumesOf(world.Group).ToList() is [_, ..] volumes)
        {
            Ask(host, new MeasureVolumeRequest(volumes[world.Choice.Pick(volumes.Count, "the disk to read")].Name), () => { });
        }
    }

    /// <summary>The stopped node is restarted after a few seconds, so it may compete with the SPM for its host id.</summary>
    private void Replace(PoolHost host, PoolHost spm)
    {
        host.Stop();
        world.Scheduler.After(TimeSpan.FromMilliseconds(world.Choice.Pick(2000, "forgotten after")), () =>
            Ask(spm, new ForgetHostRequest($"{host.Id}"), () => world.Scheduler.After(TimeSpan.Zero, host.ReplaceMachine)));
    }

    private void Ask<TReply>(PoolHost host, IPoolRequest<TReply> request, Action done) => host.Post(async () =>
    {
        try
        {
            if (host.Pool is { } pool)
            {
                await pool.AskAsync(request);
                done();
            }
        }
        catch (Exception refused) when (refused is Refusal or IOException)
        {
            world.Trace(0, refused.Message);
        }
        catch (Exception broken)
        {
            world.Fail($"{request} threw {broken}");
        }
    });
}
