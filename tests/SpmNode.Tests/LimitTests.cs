using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using OvirtSpm.Api.Http;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Monitor.Qmp;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.SpmNode.Tests;

public sealed class LimitTests
{
    [Fact]
    public async Task One_address_gets_half_of_the_connections_and_a_closed_one_makes_room()
    {
        var (warnings, end) = (new List<string>(), new TaskCompletionSource());
        var served = 0;
        var guard = new ConnectionLimit(4, warnings.Add).Guard(_ =>
        {
            served++;
            return end.Task;
        });
        Task ConnectAsync(int host) => guard(new DefaultConnectionContext { RemoteEndPoint = IPEndPoint.Parse($"192.0.2.{host}:1") });

        Task[] first = [ConnectAsync(1), ConnectAsync(1), ConnectAsync(1)];
        Assert.Equal(2, served);
        Task[] others = [ConnectAsync(2), ConnectAsync(3), ConnectAsync(4)];
        Assert.Equal(4, served);
        Assert.Contains("from 192.0.2.1", Assert.Single(warnings), StringComparison.Ordinal);

        end.SetResult();
        await Task.WhenAll([.. first, .. others]);
        await ConnectAsync(1);
        Assert.Equal(5, served);
    }

    [Fact]
    public void A_reply_about_the_longest_chain_is_parsed()
    {
        var reply = $$"""{"return":{{string.Concat(Enumerable.Repeat("{\"backing-image\":", ImageChain.LongestChain))}}1""";
        Assert.IsType<QmpMessage.Return>(QmpParser.Parse(Encoding.ASCII.GetBytes(reply + new string('}', ImageChain.LongestChain + 1)), 0));
    }

    [Fact]
    public void The_limits_on_volumes_and_layers_are_announced_at_nine_tenths()
    {
        static Guid Id(int number) => new(number, 0, 0, new byte[8]);
        static VolumeInfo Layer(int number) => new(
            $"{Id(number)}", Id(number), 0, VolumeTags.Finished(Id(1), Id(number - 1), number),
            new VolumeSlot
            {
                CapacityBytes = 4096, CreatedUnixSeconds = 0, Domain = Id(1), Image = Id(1), Parent = Id(number - 1),
                Format = VolumeFormat.Cow,
                Allocation = VolumeAllocation.Sparse,
            }, []);
        var chain = Enumerable.Range(1, 180).Select(Layer).ToArray();

        Assert.Empty(VolumeWarnings.Of(chain[..179], mostVolumes: 200));
        Assert.Collection(
            VolumeWarnings.Of(chain, mostVolumes: 200),
            volumes => Assert.Contains("180 of at most 200 volumes", volumes, StringComparison.Ordinal),
            layers => Assert.Contains("180 of at most 200 layers", layers, StringComparison.Ordinal));
    }
}
