using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Guests.Watches;
using OvirtSpm.SpmNode.Tests.Events;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Guests;

public sealed class GrowthRefusalsTests
{
    static readonly Guid One = Guid.NewGuid(), Two = Guid.NewGuid(), Three = Guid.NewGuid();

    readonly ManualClock clock = new();

    [Fact]
    public void Guests_that_get_no_space_are_warned_of_by_reason_until_they_get_it_or_need_none()
    {
        var refusals = new GrowthRefusals(clock);
        refusals.Note(One, Refusal.Unavailable("the SPM is silent for 4 s"));
        clock.Pass(TimeSpan.FromSeconds(1));
        refusals.Note(Two, Refusal.Unavailable("the SPM is silent for 5 s"));
        refusals.Note(Three, Refusal.Conflict("it is read-only"));
        Assert.Equal(
            ["2 volumes on this host need space but cannot be extended: the SPM is silent for 5 s",
                $"volume {Three} needs space but cannot be extended: it is read-only"],
            refusals.Warnings().Select(warning => warning.Text));
        Assert.Equal(["the SPM is silent for 5 s", "it is read-only"], refusals.Warnings().Select(warning => warning.Cause));
        Assert.Equal([2, 1], refusals.Warnings().Select(warning => warning.Volumes!.Count));

        refusals.Note(Three, null);
        clock.Pass(TimeSpan.FromSeconds(29.5));
        Assert.Equal($"volume {Two} needs space but cannot be extended: the SPM is silent for 5 s",
            Assert.Single(refusals.Warnings()).Text);
        clock.Pass(TimeSpan.FromSeconds(1));
        Assert.Empty(refusals.Warnings());
    }

    [Fact]
    public void Whoever_had_to_wait_for_an_SPM_is_told_to_the_history_with_how_long()
    {
        var noted = new NotedEvents();
        var refusals = new GrowthRefusals(clock) { History = noted };
        var asked = refusals.Now;
        clock.Pass(TimeSpan.FromSeconds(2));
        refusals.Note(One, Refusal.Unavailable("the SPM does not answer"), asked);
        refusals.Note(Two, Refusal.NoSpace("the pool is full"));
        clock.Pass(TimeSpan.FromSeconds(5));
        refusals.Note(One, Refusal.NotLeader("not any more"));
        refusals.Note(One, null);
        refusals.Note(One, null);
        refusals.Note(Two, null);

        var one = Assert.Single(noted.Events);
        Assert.Equal((EventKind.ExtendWaited, $"{One}", 7.0), (one.Kind, one.Volume, one.Seconds));
    }

    [Fact]
    public void An_answer_that_a_better_one_overtook_counts_for_nothing()
    {
        var noted = new NotedEvents();
        var refusals = new GrowthRefusals(clock) { History = noted };
        var asked = refusals.Now;
        clock.Pass(TimeSpan.FromSeconds(2));
        refusals.Note(One, null);
        refusals.Note(One, Refusal.Unavailable("the former SPM does not answer"), asked);
        Assert.Empty(refusals.Warnings());

        clock.Pass(TimeSpan.FromSeconds(2));
        refusals.Note(One, null);
        Assert.Empty(noted.Events);
    }
}
