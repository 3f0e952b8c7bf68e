using System.Net;
using System.Net.Sockets;
using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.Linux.Tests;

public sealed class MachineProbeTests : IDisposable
{
    /// <summary>It refuses connections until it listens.</summary>
    readonly Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public MachineProbeTests() => socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));

    int Port => ((IPEndPoint)socket.LocalEndPoint!).Port;

    public void Dispose() => socket.Dispose();

    [Fact]
    public async Task R38_a_refused_and_an_accepted_connection_are_signs_of_life()
    {
        Assert.Equal(HostSign.Answers, await MachineProbe.ProbeAsync($"http://127.0.0.1:{Port}"));
        socket.Listen();
        Assert.Equal(HostSign.Answers, await MachineProbe.ProbeAsync($"http://127.0.0.1:{Port}"));
    }

    [Theory]
    [InlineData(SocketError.NetworkUnreachable, "Unknown")]
    [InlineData(SocketError.NetworkDown, "Unknown")]
    [InlineData(SocketError.AccessDenied, "Unknown")]
    [InlineData(SocketError.InvalidArgument, "Unknown")]
    [InlineData(SocketError.TooManyOpenSockets, "Unknown")]
    [InlineData(SocketError.HostUnreachable, "Silent")]
    [InlineData(SocketError.TimedOut, "Silent")]
    public void R38_no_other_error_is_a_sign_of_life(SocketError error, string sign) =>
        Assert.Equal(sign, $"{MachineProbe.SignOf(error)}");

    [Fact]
    public async Task R38_a_name_that_does_not_resolve_is_not_known()
    {
        var missing = Task.FromException<IPAddress[]>(new SocketException((int)SocketError.HostNotFound));
        Assert.Equal(HostSign.Unknown, await MachineProbe.ProbeAsync($"http://host2:{Port}", _ => missing));
    }

    [Fact]
    public async Task R38_a_name_server_that_does_not_answer_is_not_the_silence_of_the_host()
    {
        var never = new TaskCompletionSource<IPAddress[]>();
        Assert.Equal(HostSign.Unknown, await MachineProbe.ProbeAsync($"http://host2:{Port}", _ => never.Task));
    }

    [Fact]
    public async Task R38_an_address_that_cannot_be_used_does_not_hide_the_answer_of_another()
    {
        // The kernel sends nothing to a link-local address without an interface.
        var unusable = IPAddress.Parse("fe80::1");
        Task<HostSign> ProbeAsync(params IPAddress[] all) => MachineProbe.ProbeAsync($"http://host2:{Port}", _ => Task.FromResult(all));

        Assert.Equal(HostSign.Unknown, await ProbeAsync(unusable));
        Assert.Equal(HostSign.Answers, await ProbeAsync(IPAddress.Loopback, unusable));
    }
}
