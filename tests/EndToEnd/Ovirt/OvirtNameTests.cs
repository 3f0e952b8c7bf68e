using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Live;

namespace OvirtSpm.EndToEnd.Ovirt;

[Trait("suite", "guests")]
public sealed class OvirtNameTests
{
    [Theory(Explicit = true)]
    [InlineData("block", Explicit = true)]
    [InlineData("file")]
    public async Task The_name_in_a_lower_layer_means_the_top_before_and_after_every_change(string kind)
    {
        await using var pool = await LivePool.StartAsync(kind, 1, ioTimeout: 3);
        var node = pool.Host.Client;
        async Task<VolumeReply[]> ChainAsync(params string?[] aliases)
        {
            List<VolumeReply> layers = [];
            while (layers.Count < aliases.Length)
            {
                layers.Add(await node.AskAsync(
                    new CreateVolumeRequest($"{Guid.NewGuid()}", null, 8 << 20, "cow", null, Parent: layers.LastOrDefault()?.Volume)));
            }
            foreach (var (layer, alias) in layers.Zip(aliases).Reverse().Where(one => one.Second is not null))
            {
                await node.AskAsync(new VolumeChange.Set($$"""{"DiskAlias":"{{alias}}","DiskDescription":""}""") { Volume = layer.Volume });
            }
            return [.. layers];
        }
        async Task<string> FindAsync(string name) => (await node.AskAsync(new GetVolumeRequest(name))).Volume;

        foreach (var (index, command) in new[]
        {
            "snapshot delete NAME BASE", "snapshot delete NAME MIDDLE", "snapshot create NAME", "snapshot revert NAME BASE --yes",
            "volume merge NAME", "volume collapse NAME", "volume create --parent BASE",
        }.Index())
        {
            var (name, layers) = ($"web{index}", await ChainAsync($"web{index}", null, null));
            Assert.Equal((layers[2].Volume, layers[2].Volume), (await FindAsync(name), await FindAsync(layers[0].Image)));
            Assert.Equal(layers[0].Volume, await FindAsync($"{name}@{layers[0].Volume[..8]}"));
            Assert.Equal(2, (await pool.SnapshotsAsync(name)).Count);
            await pool.SpmAsync(command.Replace("NAME", name).Replace("BASE", layers[0].Volume).Replace("MIDDLE", layers[1].Volume));
            var named = Assert.Single(await node.AskAsync(new ListVolumesRequest()), volume => volume.Alias == name);
            Assert.Equal((true, named.Volume), (VolumePart.IsTop(named), await FindAsync(name)));
        }

        Assert.Equal((await ChainAsync("edited", "edited"))[1].Volume, await FindAsync("edited"));
        Assert.Equal((await ChainAsync("old", "new"))[1].Volume, await FindAsync("new"));
        await pool.RefusedAsync("volume info old", "no volume has");
        await ChainAsync("gone", null, null);
        await pool.SpmAsync("volume delete gone");
        await pool.RefusedAsync("volume info gone", "no volume has");
    }
}
