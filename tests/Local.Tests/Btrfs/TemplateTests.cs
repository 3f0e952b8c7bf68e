using OvirtSpm.Contracts;
using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.Local.Hosting;

namespace OvirtSpm.Local.Tests.Btrfs;

[Trait("suite", "local")]
public sealed class TemplateTests
{
    [Fact]
    public async Task A_template_that_is_on_the_host_can_be_forgotten_and_its_volumes_stay()
    {
        var stop = TestContext.Current.CancellationToken;
        await using var mount = await BtrfsMount.CreateAsync();
        await using var store = await mount.OpenAsync();
        var pool = new LocalStoragePool(store, LocalPlace.Ports("host", Path.GetDirectoryName(mount.Path)!));
        var template = (await pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 20, "raw", "t"), stop: stop)).Volume;
        await pool.AskAsync(new VolumeChange.MakeTemplate { Volume = template }, stop: stop);
        var volume = (await pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", "v", Parent: template), stop: stop)).Volume;

        await pool.AskAsync(new ForgetTemplateRequest(template), stop: stop);

        Assert.Equal(volume, Assert.Single(await pool.AskAsync(new ListVolumesRequest(), stop: stop)).Volume);
    }
}
