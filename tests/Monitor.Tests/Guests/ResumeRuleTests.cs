using OvirtSpm.Monitor.Guests;

namespace OvirtSpm.Monitor.Tests.Guests;

public class ResumeRuleTests
{
    private static readonly DeviceFault Ours = new("vda", "ours", FaultKind.NoSpace), Other = new("vdb", "other", FaultKind.NoSpace);

    private static readonly DeviceFault Sick = new("vdc", "sick", FaultKind.Failed);

    private static readonly StorageHealth Broken = new StorageHealth.Broken("the path is gone");

    [Fact]
    public void Goes_on_when_every_full_disk_has_space() =>
        Assert.IsType<ResumeDecision.Continue>(ResumeRule.Decide("io-error", [Ours, Other], _ => true, NotLookedAt));

    /// QEMU sends BLOCK_IO_ERROR before it stops the processors: a fast extend is back while the status is still "running".
    [Fact]
    public void Goes_on_when_the_stop_is_only_on_its_way() =>
        Assert.IsType<ResumeDecision.Continue>(ResumeRule.Decide("running", [Ours], _ => true, NotLookedAt));

    [Fact]
    public void Has_nothing_to_do_for_a_guest_that_runs() =>
        Assert.IsType<ResumeDecision.Runs>(ResumeRule.Decide("running", [], _ => true, NotLookedAt));

    [Fact]
    public void Waits_for_the_other_disk() =>
        Assert.Contains("vdb is still waiting", Left("io-error", [Ours, Other], node => node == "ours"));

    [Fact]
    public void Leaves_a_disk_that_is_not_ours_to_others() =>
        Assert.Contains("not served by this pool", Left("io-error", [Other], _ => null));

    [Fact]
    public void Does_not_wait_for_the_node_of_another_domain_which_would_wait_for_this_one()
    {
        static StorageHealth? Storage(string node) => node == "sick" ? new StorageHealth.Healthy() : null;
        var failed = Other with { Kind = FaultKind.Failed };
        Assert.IsType<ResumeDecision.Continue>(ResumeRule.Decide("io-error", [Sick, failed], _ => null, Storage));
        Assert.IsType<ResumeDecision.Continue>(
            ResumeRule.Decide("io-error", [Ours, Other], node => node == "ours" ? true : null, NotLookedAt));
    }

    [Fact]
    public void Goes_on_when_every_disk_that_failed_has_its_storage_back() => Assert.IsType<ResumeDecision.Continue>(
        ResumeRule.Decide("io-error", [Sick, Sick with { Name = "vdd", NodeName = "sick2" }], _ => null, _ => new StorageHealth.Healthy()));

    [Fact]
    public void Stands_while_one_disks_storage_is_broken() => Assert.Contains("vdd stopped with an I/O error: the path is gone", Left(
        "io-error", [Sick, Sick with { Name = "vdd", NodeName = "sick2" }], _ => null,
        node => node == "sick" ? new StorageHealth.Healthy() : Broken));

    [Fact]
    public void Leaves_an_error_of_storage_that_is_not_ours_to_others() =>
        Assert.Contains("not served by this pool", Left("io-error", [Sick], _ => true, _ => null));

    [Fact]
    public void A_suspect_of_another_pool_keeps_the_guest_paused_only_if_no_own_disk_is_suspected()
    {
        var (own, foreign) = (Sick with { Kind = FaultKind.Unknown }, Other with { Kind = FaultKind.Unknown });
        static StorageHealth? Storage(string node) => node == "sick" ? new StorageHealth.Healthy() : null;
        Assert.Contains("not served by this pool", Left("io-error", [foreign], _ => null, Storage));
        Assert.IsType<ResumeDecision.Continue>(ResumeRule.Decide("io-error", [own, foreign], _ => null, Storage));
    }

    [Fact]
    public void With_leave_paused_an_error_in_another_pool_keeps_the_guest_paused_after_an_extend() =>
        Assert.IsType<ResumeDecision.Leave>(ResumeRule.Decide("io-error", [Ours, Sick], _ => true, _ => null, ResumeBehavior.LeavePaused));

    /// One disk is full, another has lost its storage: either alone is not enough.
    [Theory]
    [InlineData(true, true, null)]
    [InlineData(true, false, "the path is gone")]
    [InlineData(false, true, "is still waiting for space")]
    public void A_mixed_pause_ends_when_both_causes_have(bool space, bool storage, string? reason)
    {
        var verdict = ResumeRule.Decide(
            "io-error", [Ours, Sick], node => node == "ours" ? space : null, _ => storage ? new StorageHealth.Healthy() : Broken);
        if (reason is null)
            Assert.IsType<ResumeDecision.Continue>(verdict);
        else
            Assert.Contains(reason, Assert.IsType<ResumeDecision.Leave>(verdict).Reason);
    }

    [Theory]
    [InlineData("paused")]
    [InlineData("prelaunch")]
    [InlineData("inmigrate")]
    [InlineData("finish-migrate")]
    [InlineData("postmigrate")]
    [InlineData("save-vm")]
    [InlineData("internal-error")]
    [InlineData("shutdown")]
    [InlineData("a word of tomorrow")]
    public void Never_continues_what_somebody_else_stopped(string status) =>
        Assert.Contains(status, Left(status, [Ours, Sick], _ => true, _ => new StorageHealth.Healthy()));

    private static StorageHealth? NotLookedAt(string node) =>
        throw new InvalidOperationException($"no I/O failed, yet the storage of {node} was asked for");

    private static string Left(
        string status, DeviceFault[] devices, Func<string, bool?> hasSpace, Func<string, StorageHealth?>? storage = null) =>
        Assert.IsType<ResumeDecision.Leave>(ResumeRule.Decide(status, devices, hasSpace, storage ?? NotLookedAt)).Reason;
}
