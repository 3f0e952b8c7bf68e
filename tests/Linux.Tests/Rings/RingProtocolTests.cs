using System.Net.Sockets;
using OvirtSpm.DataPath.Tests.Nbd;
using OvirtSpm.Linux.Rings;

namespace OvirtSpm.Linux.Tests.Rings;

/// <summary>All that holds of a connection holds with a ring.</summary>
[Trait("suite", "local")]
public class RingProtocolTests : NbdProtocolTests
{
    public RingProtocolTests() => Assert.SkipWhen(Ring.WhyUnavailable() is not null, "io_uring: this kernel or container refuses it");

    protected override Stream StreamOf(Socket socket) => new RingStream(socket);

    public sealed class AsOnOlderKernels : RingProtocolTests
    {
        protected override Stream StreamOf(Socket socket) => new RingStream(socket, plain: true);
    }
}
