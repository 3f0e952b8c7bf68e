using System.Net;
using System.Net.Http.Json;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Live;

/// <summary><c>/v1/disks</c> and <c>spm disk</c>.</summary>
[Trait("suite", "guests")]
public sealed class DiskTests
{
    const string Protected = "it is protected";

    [Fact]
    public async Task The_same_requests_serve_a_stopped_disk_and_one_that_runs_on_another_host()
    {
        await using var pool = await LivePool.StartAsync("block", 2, "db");
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false });
        await pool.SpmAsync("disk protect db");
        foreach (var (node, isRunning) in new[] { (pool.Host, false), (pool.Nodes[0], true) })
        {
            async Task<TaskReply> SendAsync(string path, object? body)
            {
                var url = $"{node.Url}/v1/disks/db/{path}";
                using var response = await (body is null ? http.DeleteAsync(url) : http.PostAsJsonAsync(url, body));
                Assert.True(response.StatusCode == HttpStatusCode.OK, await response.Content.ReadAsStringAsync());
                return (await response.Content.ReadFromJsonAsync<TaskReply>(WireJson.Options))!;
            }

            await (isRunning ? pool.Guest.StartAsync(pool.Host) : Task.CompletedTask);
            Assert.Equal(isRunning, (await SendAsync("snapshots", new { name = "s1" })).Guest is not null);
            var sizeBytes = (isRunning ? 256 : 240) << 20;
            Assert.Equal(sizeBytes, (await SendAsync("resize", new { sizeBytes })).Result!.VirtualSizeBytes);
            await SendAsync("snapshots/s1", null);
            Assert.True((await SendAsync("compact", new { })).Result!.Protected);
            var before = isRunning ? pool.Guest.Writes : 0;
            Assert.Null((await SendAsync("clones", new { name = "copy" })).Result!.Protected);
            Assert.InRange(await pool.WritesInAsync("copy"), before, isRunning ? pool.Guest.Writes + 1 : 0);
            Assert.Empty(await pool.SnapshotsAsync());
            await pool.RefusedAsync("volume delete db", Protected);
            await pool.SpmAsync("disk delete copy --yes");
        }
        await pool.VerifyAsync();
    }

    [Theory]
    [InlineData("block")]
    [InlineData("file")]
    public async Task R24_a_repeated_snapshot_revert_or_deletion_takes_effect_once(string kind)
    {
        await using var pool = await LivePool.StartAsync(kind, 1, "db");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var (disk, client) = ($"{pool.Host.Url}/v1/disks/db", $"0.{Guid.NewGuid():N}");
        static async Task<string> VolumeAsync(Task<HttpResponseMessage> call)
        {
            using var response = await call;
            Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
            return (await response.Content.ReadFromJsonAsync<TaskReply>(WireJson.Options))!.Volume;
        }
        Task<string> SnapshotAsync() => VolumeAsync(http.PostAsJsonAsync($"{disk}/snapshots", new { name = "s", request = $"{client}.1" }));
        Task<HttpResponseMessage> RevertAsync() => http.PostAsJsonAsync($"{disk}/revert", new { snapshot = "s", request = $"{client}.2" });
        Task<string> DeleteAsync() => VolumeAsync(http.DeleteAsync($"{disk}?request={client}.3"));

        Assert.Equal(await SnapshotAsync(), await SnapshotAsync());
        var reverted = await VolumeAsync(RevertAsync());
        Assert.Equal(reverted, await VolumeAsync(RevertAsync()));

        // The compaction deletes the volume that the revert created.
        await pool.SpmAsync("disk compact db");
        await pool.SpmAsync("disk snapshot db later");
        using var late = await RevertAsync();
        Assert.Contains("has since been deleted", await late.Content.ReadAsStringAsync());
        await pool.RefusedAsync("disk unprotect db@later", "is a snapshot");
        Assert.Equal(await DeleteAsync(), await DeleteAsync());
    }

    [Theory(Explicit = true)]
    [InlineData("block", Explicit = true)]
    [InlineData("file")]
    public async Task Every_way_to_delete_or_revert_a_protected_disk_is_refused(string kind)
    {
        await using var pool = await LivePool.StartAsync(kind, 1);
        var backups = pool.Cluster.Run.At("backups");
        foreach (var line in (string[])
        [
            "disk create first 8Mi --format raw", "disk resize first +4M", "disk protect first", "snapshot create first s1",
            "disk rename first second", """volume set second --description {"DiskAlias":"db"}""", "snapshot create db@s2",
            "snapshot delete db@s2", $"backup create db --to {backups}", "volume create above --parent second@s1",
            "volume delete above --with-snapshots", "domain gc --yes",
        ])
        {
            await pool.SpmAsync(line);
        }
        await pool.RefusedAsync("disk create db 8M", "already exists");
        await pool.RefusedAsync($"backup restore {backups} --alias db", "already exists");
        await pool.RefusedAsync("disk create other --template db", "not a template");
        await pool.RefusedAsync("disk delete second@s1 --yes", "is a snapshot");
        await pool.RefusedAsync("disk resize db 4M", "cannot shrink");
        foreach (var line in (string[])
        [
            "disk delete db --yes", "volume delete db --wipe", "disk revert db@s1 --yes", $"backup restore {backups} --in-place",
            "volume create above --parent db", "volume set db --legality illegal",
        ])
        {
            await pool.RefusedAsync(line, Protected);
        }
        var upload = new UploadRequest(8 << 20, new($"{Guid.NewGuid()}", null, 0, "cow", null, Replaces: "db"));
        Assert.Contains(Protected, (await Assert.ThrowsAsync<Refusal>(() => pool.Host.Client.BeginUploadAsync(upload))).Message);

        await pool.Host.EndAsync();
        Task<CliResult> OfflineAsync(string line) => CliSpm.RunAsync([.. line.Split(' '), "--domain", pool.Cluster.Lun]);
        (await OfflineAsync("volume delete db")).Refused(Protected);
        var advice = LivePool.LastCommandIn((await OfflineAsync("domain remove --yes")).Refused("is protected").Error);
        (await CliSpm.RunAsync(advice.Split(' '))).Succeeded();
        Assert.Contains("its snapshots 's1'", (await OfflineAsync("disk delete db --yes")).Succeeded().Error);
        Assert.Empty((await OfflineAsync("volume list --json")).Succeeded().Json.EnumerateArray());
    }
}
