using OvirtSpm.Storage.LvmThin.Linked;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Local.Tests.Thin;

public class NbdNetlinkTests
{
    const string Source = """
        #include <stdio.h>
        #include <linux/nbd-netlink.h>
        int main(void) {
            printf("%d %d %d\n", NBD_CMD_CONNECT, NBD_CMD_DISCONNECT, NBD_CMD_RECONFIGURE);
            printf("%d %d %d %d %d %d %d %d\n", NBD_ATTR_INDEX, NBD_ATTR_SIZE_BYTES, NBD_ATTR_BLOCK_SIZE_BYTES, NBD_ATTR_TIMEOUT, NBD_ATTR_SERVER_FLAGS,
                NBD_ATTR_SOCKETS, NBD_ATTR_DEAD_CONN_TIMEOUT, NBD_ATTR_BACKEND_IDENTIFIER);
            return 0;
        }
        """;

    [Fact]
    [Trait("suite", "local")]
    public void Numbers_are_those_of_the_kernels_header()
    {
        using var scratch = new ScratchFile(0);
        Assert.Equal(
            $"{NbdNetlink.Connect} {NbdNetlink.Disconnect} {NbdNetlink.Reconfigure}\n"
            + $"{NbdNetlink.Index} {NbdNetlink.SizeBytes} {NbdNetlink.BlockSizeBytes} {NbdNetlink.Timeout} {NbdNetlink.ServerFlags} {NbdNetlink.Sockets} {NbdNetlink.DeadConnectionTimeout} {NbdNetlink.Backend}\n",
            Tool.Run(Tool.Compile(scratch, "nbd", Source)));
    }

    /// A descriptor in an item in the list of sockets, each with its length before it.
    [Fact]
    public void Values_are_padded_and_lists_are_nested() =>
        Assert.Equal<byte>([16, 0, 7, 0, 12, 0, 1, 0, 8, 0, 1, 0, 9, 0, 0, 0, 7, 0, 10, 0, (byte)'a', (byte)'b', 0, 0], [.. NbdNetlink.Connection(9), .. NbdNetlink.Text(NbdNetlink.Backend, "ab")]);
}
