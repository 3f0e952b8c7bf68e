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

        parent.DenyWriting(spared: top);
        parent.Forget();

        Assert.StartsWith($"process {Stale} ", Assert.Single(new UnixVolumeServer().FormerUsers(scratch.Beside("s"))));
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
