namespace OvirtSpm.Simulation.Pool;

/// <summary>R55: the SPM allocates, and the caller's host moves the data.</summary>
public class UploadScenarioTests
{
    [Fact]
    public void An_upload_that_another_host_writes_is_published_with_its_data() => Run(UploadFault.None);

    [Fact]
    public void A_cancelled_upload_keeps_its_extents_until_the_late_write_has_returned() => Run(UploadFault.Cancelled);

    [Fact]
    public void The_next_SPM_rolls_an_upload_back_only_after_the_late_write_has_returned() => Run(UploadFault.SpmKilled);

    [Fact]
    public void The_upload_of_a_killed_node_keeps_its_extents_until_its_last_write_has_returned() => Run(UploadFault.WriterKilled);

    [Fact]
    public void The_upload_of_a_host_that_was_reset_is_removed_when_the_host_is_back() => Run(UploadFault.WriterReset);

    [Fact]
    public void A_host_whose_entry_lands_after_the_rollback_writes_nothing() => Run(UploadFault.EntryLate);

    [Fact]
    public void The_same_seed_gives_the_same_upload() => Assert.Equal(Run(UploadFault.Cancelled), Run(UploadFault.Cancelled));

    /// <returns>The hash of the trace.</returns>
    private static string Run(UploadFault fault)
    {
        // Seeds from 32 on have the default timeouts.
        var seed = 32ul;
        while (UploadScenario.FaultOf(seed) != fault)
        {
            seed++;
        }

        var run = new PoolRun(seed, uploads: true);
        run.Run();
        return run.World.TraceHash;
    }
}
