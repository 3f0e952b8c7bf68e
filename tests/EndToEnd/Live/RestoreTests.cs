using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Live;

public sealed class RestoreTests
{
    [Fact]
    [Trait("suite", "local")]
    public async Task On_local_storage_a_restored_disk_keeps_its_uuid()
    {
        Demo.DemoTools.Need("mkfs.btrfs");
        using var small = await SmallFileSystem.MountAsync(800 << 20, btrfs: true);
        var place = Directory.CreateDirectory($"{small.Path}/fast").FullName;
        var cluster = NodeCluster.On(place, "");
        Assert.Equal(0, (await cluster.SpmAsync("domain", "create", "--kind", "btrfs", "--domain", place)).ExitCode);
        await using var pool = new LivePool(cluster, await cluster.StartAsync([1]), new LiveMachine(cluster, []));
        async Task IoAsync(string disk, string command)
        {
            await NbdTool.RunAsync("qemu-io", "-f", "raw", "-c", command, (await pool.Host.Client.ActivateAsync(disk, false)).Socket);
            await pool.Host.Client.DeactivateAsync(disk);
        }

        var (db, to) = (await pool.SpmAsync<VolumeReply>("volume create db --size 8M"), cluster.Run.At("backups"));
        await IoAsync("db", "write -P 1 0 1M");
        await pool.SpmAsync($"volume backup db --to {to}");
        await pool.SpmAsync("volume delete db");
        await pool.SpmAsync($"volume restore {to}");
        await IoAsync(db.Volume, "write -P 2 0 1M");
        await pool.SpmAsync($"volume restore {to} --in-place");
        var previous = Assert.Single(await pool.SpmAsync<VolumeReply[]>("volume list"), volume => volume.Alias != "db").Volume;
        await IoAsync(previous, "read -P 2 0 1M");
        await pool.SpmAsync($"disk delete {previous} --yes");
        await IoAsync(db.Volume, "read -P 1 0 1M");
    }

    [Fact]
    [Trait("suite", "guests")]
    public async Task A_truncated_file_is_neither_activated_nor_backed_up_until_it_is_restored()
    {
        await using var pool = await LivePool.StartAsync("file", 1, ioTimeout: 3, "db", "raw");
        foreach (var (disk, format) in new[] { ("db", "qcow2"), ("raw", "raw") })
        {
            var (file, to) = ((await pool.Host.Client.ActivateAsync(disk, readOnly: false)).Socket, pool.Cluster.Run.At($"of-{disk}"));
            await NbdTool.RunAsync("qemu-io", "-f", format, "-c", "write -P 1 0 2M", file);
            await pool.Host.Client.DeactivateAsync(disk);
            await pool.SpmAsync($"volume backup {disk} --auto --to {to}");
            await NbdTool.RunAsync("truncate", "-s", "1M", file);
            await pool.RefusedAsync($"volume activate {disk}", disk == "raw" ? "truncated" : "ends beyond the volume");
            await pool.RefusedAsync($"volume backup {disk} --auto --to {to}", "ends beyond the volume");
            await pool.SpmAsync($"volume restore {to} --in-place");
            file = (await pool.Host.Client.ActivateAsync(disk, readOnly: false)).Socket;
            await NbdTool.RunAsync("qemu-io", "-f", format, "-c", "read -P 1 0 2M", file);
        }
    }

    [Theory]
    [Trait("suite", "guests")]
    [InlineData("block", "cow")]
    [InlineData("file", "raw", Explicit = true)]
    public async Task A_restore_puts_a_lost_disk_back_and_replaces_a_stopped_one_reversibly(string kind, string format)
    {
        await using var pool = await LivePool.StartAsync(kind, 1, ioTimeout: 3);
        var (to, file, node) = (pool.Cluster.Run.At("backups"), pool.Cluster.Run.At("disk"), pool.Host.Client);
        async Task<VolumeReply> ImportAsync(byte content, string alias)
        {
            await File.WriteAllBytesAsync(file, [.. Enumerable.Repeat(content, 1 << 20)]);
            return await pool.SpmAsync<VolumeReply>($"volume import {file} --format raw --alias {alias} --as {format}");
        }
        async Task AssertContentAsync(byte content, string name)
        {
            await pool.SpmAsync($"volume export {name} {file} --format raw --force");
            await NbdTool.RunAsync("qemu-io", "-f", "raw", "-c", $"read -P {content} 0 1M", file);
        }

        var lost = await ImportAsync(1, "lost");
        await pool.SpmAsync($"volume backup lost --auto --to {to}");
        var copy = await pool.SpmAsync<VolumeReply>($"volume restore {to}");
        Assert.Equal((false, null), (copy.Image == lost.Image, copy.Alias));
        await node.AskAsync(new DeleteVolumeRequest("lost"));
        var back = await pool.SpmAsync<VolumeReply>($"volume restore {to} --disk {lost.Image[..8]}");
        Assert.Equal((lost.Volume, lost.Image, "lost", lost.Format), (back.Volume, back.Image, back.Alias, back.Format));
        await node.ActivateAsync("lost", readOnly: false);
        await pool.RefusedAsync($"volume restore {to} --in-place", "deactivate it");

        var db = await ImportAsync(2, "db");
        await pool.SpmAsync("snapshot create db --name monday");
        var previous = $"db@replaced-{(await node.AskAsync(new GetVolumeRequest("db"))).Volume[..8]}";
        var replaced = await pool.SpmAsync<VolumeReply>($"volume restore {to} --in-place --alias db");
        Assert.Equal((db.Image, "db", "cow"), (replaced.Image, replaced.Alias, replaced.Format));
        await AssertContentAsync(1, db.Image);
        Assert.DoesNotContain((await node.AskAsync(new CheckDomainRequest())).Findings, finding => !finding.Ok);
        Assert.Empty((await node.AskAsync(new GarbageRequest(Collect: false))).Items);

        await pool.SpmAsync($"volume backup {previous} --to {to}/undo");
        await pool.SpmAsync($"volume restore {to}/undo --in-place --alias db");
        await pool.SpmAsync($"disk delete {previous} --yes");
        await AssertContentAsync(2, "db");

        // As after a crash between the two slot writes, the image has only snapshots.
        await node.AskAsync(new DeleteVolumeRequest("db"));
        await pool.SpmAsync($"volume restore {to}/undo --in-place --alias db");
        await AssertContentAsync(2, db.Image);
    }
}
