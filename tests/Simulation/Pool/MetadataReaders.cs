namespace OvirtSpm.Simulation.Pool;

/// <summary>C15, R56: reads the metadata around commits, and checks that no result is older than its call.</summary>
/// <remarks>Every host reads when a commit is complete. That read may still be running when the next commit is.</remarks>
internal sealed class MetadataReaders(PoolWorld world, TimeSpan until)
{
    public void Begin() => world.Metadata.Completed = () =>
    {
        if (world.Scheduler.Now < until)
        {
            world.Scheduler.After(TimeSpan.Zero, () => Array.ForEach(world.Hosts, host => host.Post(() => Read(host))));
        }
    };

    private async void Read(PoolHost host)
    {
        var complete = world.Metadata.Complete;
        try
        {
            // Two late headers can take a complete commit off the LUN, which only the journal then has (R6b).
            if (host.Node is not null && (await host.Domain!.ReadMetadataAsync()).Group is { } group
                && group.Version < complete && !world.LateWritesMayLand)
            {
                world.Fail($"C15, R56: host {host.Id} read {group.Version}, but {complete} was in every copy before its call");
            }
        }
        catch (IOException failed)
        {
            world.Trace(host.Id, failed.Message);
        }
    }
}
