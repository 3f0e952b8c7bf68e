using System.Text;
using OvirtSpm.Contracts;
using OvirtSpm.DataPath.Nbd;
using OvirtSpm.Node.Startup;
using Xunit;

namespace OvirtSpm.SpmNode.Tests.Composition;

public class SocketPlaceTests
{
    static readonly Guid Domain = Guid.Parse("22d289e0-ae2a-4789-b53a-b69a36be6ed9");

    /// A guest that was started before an update comes back to the path it knows.
    [Theory]
    [InlineData("/var/lib/spm", "/run/spm/22d289e0-ae2a-4789-b53a-b69a36be6ed9")]
    [InlineData("/srv/a", "/srv/a/run/22d289e0-ae2a-4789-b53a-b69a36be6ed9")]
    [InlineData("/var/lib/spm/pool1", "/var/lib/spm/pool1/run/22d289e0-ae2a-4789-b53a-b69a36be6ed9")]
    [InlineData("/var/lib/ovirt-spm/pool1", "/run/spm/95eb668d30dafe648b1a4bd0")]
    public void A_node_has_its_sockets_where_it_had_them(string state, string place) =>
        Assert.Equal(place, SocketPlace.Of(new NodeOptions { State = state }, Domain));

    [Fact]
    public void There_is_room_for_a_socket_whatever_the_state_directory_is_called()
    {
        for (var length = 1; length < 200; length++)
        {
            var socket = Path.Combine(SocketPlace.Of(new NodeOptions { State = "/" + new string('ü', length) }, Domain), $"{Domain}.sock.new");
            Assert.InRange(Encoding.UTF8.GetByteCount(socket), 1, NbdServer.PathBytesMax);
        }
        Assert.NotEqual(
            SocketPlace.Of(new NodeOptions { State = "/var/lib/ovirt-spm/pool1" }, Domain), SocketPlace.Of(new NodeOptions { State = "/var/lib/ovirt-spm/pool2" }, Domain));
    }

    [Fact]
    public void A_run_directory_that_was_chosen_too_long_is_refused_at_the_start()
    {
        Assert.Equal($"/{new string('r', 23)}/{Domain}", SocketPlace.Of(new NodeOptions { RunDirectory = "/" + new string('r', 23) }, Domain));
        Assert.StartsWith("'runDirectory' is 25 bytes long, but the limit is 24",
            Assert.Throws<Refusal>(() => SocketPlace.Of(new NodeOptions { RunDirectory = "/" + new string('r', 24) }, Domain)).Message);
    }
}
