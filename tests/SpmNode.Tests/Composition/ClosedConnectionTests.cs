using DotNetty.Buffers;
using OvirtSpm.Node.Startup;

namespace OvirtSpm.SpmNode.Tests.Composition;

public sealed class ClosedConnectionTests
{
    [Fact]
    public void A_write_to_a_closed_stream_is_a_defect_except_in_the_message_transport()
    {
        var closed = new MemoryStream();
        closed.Dispose();

        Assert.True(NodeLog.IsClosedConnection(Record.Exception(() => Unpooled.WrappedBuffer(new byte[1]).ReadBytes(closed, 1))!));
        Assert.False(NodeLog.IsClosedConnection(Record.Exception(() => closed.WriteByte(0))!));
    }

    [Fact]
    public void A_closed_TLS_connection_is_no_defect_when_the_transport_wraps_its_failure()
    {
        Assert.True(IsClosed(new ObjectDisposedException("SslStream")));
        Assert.False(IsClosed(new InvalidOperationException()));

        static bool IsClosed(Exception cause) =>
            NodeLog.IsClosedConnection(new AggregateException(new DotNetty.Codecs.DecoderException(cause)).GetBaseException());
    }
}
