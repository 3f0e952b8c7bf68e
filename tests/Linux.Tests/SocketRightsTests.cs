using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Linux.Tests;

/// <summary>R10: which of two running processes may write to a socket. A new record of the same path is a restart of the node.</summary>
public sealed class SocketRightsTests : IDisposable
{
    const int Stale = 1;

    static readonly int Guest = Environment.ProcessId;

    readonly ScratchFile scratch = new(0);

    public void Dispose() => scratch.Dispose();

    [Fact]
    public void An_absent_process_is_denied_when_another_one_writes()
    {
        using (var before = Open())
        {
            before.Changed([Guest, Stale], acceptsWrites: false);
        }
        using var clients = Open();
        clients.Changed([Guest], acceptsWrites: true);
        Assert.True(clients.ClaimWriting(Guest));

        clients.Changed([Guest, Stale], acceptsWrites: true);

        Assert.Equal((false, true), (clients.ClaimWriting(Stale), clients.ClaimWriting(Guest)));
    }

    [Fact]
    public void A_process_stays_denied_after_the_writer_has_left_and_the_node_has_restarted()
    {
        using (var before = Open())
        {
            before.Changed([Guest, Stale], acceptsWrites: false);
            before.ClaimWriting(Guest);
            before.Changed([Stale], acceptsWrites: true);
            before.Forget();
        }
        using var clients = Open();

        clients.Changed([Stale], acceptsWrites: true);

        Assert.Equal((false, false), (clients.IsReader(Stale), clients.ClaimWriting(Stale)));
    }

    [Fact]
    public void The_writer_keeps_a_volume_that_was_read_only_for_a_while()
    {
        using var clients = Open();
        clients.Changed([Guest], acceptsWrites: true);
        Assert.True(clients.ClaimWriting(Guest));

        clients.Changed([Guest, Stale], acceptsWrites: false);

        Assert.Equal((false, true), (clients.ClaimWriting(Stale), clients.ClaimWriting(Guest)));
    }

    [Fact]
    public void A_closed_parent_remembers_only_the_process_that_never_had_its_child()
    {
        using var top = Open("top");
        using var parent = Open();
        top.Changed([Guest], acceptsWrites: true);
        top.Changed([], acceptsWrites: true);
        parent.Changed([Guest, Stale], acceptsWrites: false);

        parent.ForgetVisitorsOf(top, isClosing: true);
        parent.DenyWriting(writersOnly: false);
        parent.Forget();

        Assert.StartsWith($"process {Stale} ", Assert.Single(new UnixVolumeServer().FormerUsers(scratch.Beside("s"))));
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public void A_restarted_node_still_knows_which_process_got_a_volume_for_writing(bool acceptedWrites, int remembered)
    {
        using (var before = Open())
        {
            before.Changed([Guest], acceptedWrites);
        }
        using var clients = Open();

        clients.DenyWriting(writersOnly: true);
        clients.Forget();

        Assert.Equal(remembered, new UnixVolumeServer().FormerUsers(scratch.Beside("s")).Count);
    }

    [Fact]
    public void A_writer_that_hangs_up_on_a_read_only_export_is_still_a_user()
    {
        using (var before = Open())
        {
            before.Changed([Guest], acceptsWrites: true);
        }
        using var clients = Open();

        clients.Changed([Guest], acceptsWrites: false, isReadOnly: true);
        clients.Changed([], acceptsWrites: false, isReadOnly: true);

        Assert.Single(clients.Describe([]));
    }

    [Fact]
    public void The_target_of_a_merge_goes_to_the_guest_of_the_disk_even_if_another_process_writes_first()
    {
        using var top = Open("top");
        using var parent = Open();
        top.Changed([Guest], acceptsWrites: true);
        parent.Changed([Guest, Stale], acceptsWrites: false);

        parent.ReserveForVisitorsOf(top);

        Assert.Equal((false, true), (parent.ClaimWriting(Stale), parent.ClaimWriting(Guest)));
    }

    [Fact]
    public void A_guest_that_has_closed_one_child_of_a_snapshot_can_still_merge_the_other_into_it()
    {
        using var branch = Open("branch");
        using var parent = Open();
        branch.Changed([Guest], acceptsWrites: true);
        branch.Changed([], acceptsWrites: true);
        parent.Changed([Guest], acceptsWrites: false);

        parent.ForgetVisitorsOf(branch, isClosing: false);

        Assert.True(parent.ClaimWriting(Guest));
    }

    [Fact]
    public void A_guest_that_loses_its_disk_during_a_merge_stays_recorded_on_the_target()
    {
        using var top = Open("top");
        using var parent = Open();
        top.Changed([Guest], acceptsWrites: true);
        parent.Changed([Guest], acceptsWrites: true);

        parent.ForgetVisitorsOf(top, isClosing: true);
        parent.DenyWriting(writersOnly: false);
        parent.Forget();

        Assert.StartsWith($"process {Guest} ", Assert.Single(new UnixVolumeServer().FormerUsers(scratch.Beside("s"))));
    }

    [Fact]
    public void The_target_of_a_merge_waits_for_a_guest_that_has_not_connected_to_it()
    {
        using var top = Open("top");
        using var parent = Open();
        top.Changed([Guest], acceptsWrites: true);

        parent.ReserveForVisitorsOf(top);

        parent.Changed([Stale], acceptsWrites: true);
        Assert.False(parent.ClaimWriting(Stale));
        parent.Changed([Stale, Guest], acceptsWrites: true);
        Assert.True(parent.ClaimWriting(Guest));
    }

    [Fact]
    public void Only_the_guest_that_has_closed_a_volume_after_a_restart_stops_being_its_user()
    {
        using (var before = Open())
        {
            before.Changed([Guest, Stale], acceptsWrites: false);
        }
        using var clients = Open();
        using var pulled = Open("pulled");
        pulled.Changed([Guest], acceptsWrites: true);

        clients.ForgetAbsentVisitorsOf(pulled);

        Assert.StartsWith($"process {Stale} ", Assert.Single(clients.Describe([])));
    }

    [Fact]
    public void A_record_that_could_not_be_written_is_reported_and_written_later()
    {
        var log = new ListLogger();
        using (var clients = new SocketClients(scratch.Beside("s"), log))
        {
            var obstacle = Directory.CreateDirectory(scratch.Beside("s.clients.new"));
            clients.Changed([Guest], acceptsWrites: true);
            obstacle.Delete();
        }

        Assert.Contains("two writers", Assert.Single(log));
        Assert.Single(new UnixVolumeServer().FormerUsers(scratch.Beside("s")));
    }

    SocketClients Open(string name = "s") => new(scratch.Beside(name), NullLogger.Instance);
}
