using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Watermark;
using OvirtSpm.SpmNode.Tests.Events;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Guests;

public sealed class GuestPausesTests
{
    [Fact]
    public void A_guest_that_stops_for_want_of_space_is_told_once_and_when_it_goes_on_with_how_long_it_stood()
    {
        var (clock, noted) = (new ManualClock(), new NotedEvents());
        var pauses = new GuestPauses("g", clock, noted);
        pauses.OnChanged(State("running"));
        pauses.OnChanged(State("io-error", paused: true));
        clock.Pass(TimeSpan.FromSeconds(4));
        pauses.OnChanged(State("io-error", paused: true));
        // Its monitor is lost for a moment: nobody knows how it is.
        pauses.OnChanged(State("unknown", connected: false));
        clock.Pass(TimeSpan.FromSeconds(3));
        pauses.OnChanged(State("running"));

        Assert.Equal([(EventKind.Paused, "g", null), (EventKind.Resumed, "g", 7.0)], noted.Events.Select(one => (one.Kind, one.Guest!, one.Seconds)));
    }

    [Fact]
    public void A_guest_that_a_person_stopped_is_none_of_them()
    {
        var noted = new NotedEvents();
        new GuestPauses("g", new ManualClock(), noted).OnChanged(State("paused"));
        Assert.Empty(noted.Events);
    }

    [Fact]
    public void A_guest_that_other_storage_has_paused_has_a_warning_unlike_one_that_an_operator_has_paused()
    {
        Assert.Contains("outside this domain", GuestPauses.Warning("g", State("io-error"))?.Text);
        Assert.Null(GuestPauses.Warning("g", State("paused")));
    }

    static GuestState State(string status, bool paused = false, bool connected = true) => new(
        "g", connected, status, "", 1,
        [new DiskState(new VolumeKey(Guid.Empty, Guid.Empty), "n", DiskPhase.Lost, paused, false, 1, 2, 1, null, 0, null, 0, default, "")], PausePolicy.Default, false);
}
