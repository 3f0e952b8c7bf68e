using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>What a manager's driver relies on, with a real QEMU and nothing but attach and detach.</summary>
[Trait("suite", "libvirt")]
public sealed class AttachmentTests
{
    [Theory]
    [InlineData("block")]
    [InlineData("file", Explicit = true)]
    public async Task A_guest_with_two_disks_follows_its_attachments_and_only_an_idle_one_gives_way(string kind)
    {
        await using var pool = await LivePool.StartAsync(kind, 2, "db", "raw");
        var (guest, disks) = (pool.Guest, pool.Guest.Disks);
        var before = await pool.SpmAsync<AttachmentReply>("volume attach db");
        Assert.Equal(("writer", "qcow2", 224 << 20), (before.State, before.Format, before.VirtualSizeBytes));
        await pool.Nodes[0].KillAsync();
        await pool.RestartAsync(0, keepsPort: true);
        var (to, from) = (pool.Nodes[0], pool.Nodes[1]);
        await NodeCluster.AcquaintedAsync(pool.Nodes);
        await NodeCluster.WaitAsync("the same reply", async () => $"{await to.Client.AttachAsync(before.Disk, new())}" == $"{before}");

        await StartAsync(pool, from, life: 1, incoming: false);
        Assert.Equal("none", (await to.Client.AttachmentAsync("db")).State);
        await guest.WritesOnAsync();
        var taken = await Assert.ThrowsAsync<Refusal>(() => to.Client.AttachAsync("db", new()));
        Assert.Equal((RefusalCode.Conflict, AttachRequest.InUse, $"host{from.HostId}"), (taken.Code, taken.Reason, taken.Host));
        Assert.Equal(AttachRequest.InUse, (await Assert.ThrowsAsync<Refusal>(() => from.Client.DetachAsync("db"))).Reason);

        var (source, address) = (guest.Process, LivePool.FreeAddress());
        await StartAsync(pool, to, life: 2, incoming: true, "-incoming", address);
        Assert.Equal("incoming", (await to.Client.AttachmentAsync("db")).State);
        Assert.Equal("inmigrate", (await guest.AskAsync("query-status")).GetProperty("status").GetString());
        await guest.AskAsync("migrate", new { Uri = address }, livesAgo: 1);
        await NodeCluster.WaitAsync("the disks have moved", async () => (await to.Client.AttachmentAsync("raw")).State == "writer");
        await guest.WritesOnAsync();
        Assert.True(await source.EndAsync(Hang.Limit));
        foreach (var disk in disks.Concat(disks))
        {
            Assert.Equal("none", (await from.Client.DetachAsync(disk)).State);
        }
        await guest.FillAsync();
        await guest.QuitAsync();
        await Task.WhenAll(disks.Select(to.Client.DetachAsync));
        await DeactivatedAsync(to);
        Assert.InRange(await pool.WritesInAsync(disks), guest.Writes, guest.Writes + 1);
        Assert.Empty((await from.Client.GuestsAsync()).Concat(await to.Client.GuestsAsync()));

        await pool.SpmAsync("snapshot create db --name a");
        Assert.Equal(before.Path, (await to.Client.AttachmentAsync(before.Disk)).Path.Replace(
            (await to.Client.AttachmentAsync("db")).Volume, before.Volume, StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_incoming_disk_is_never_written_by_a_QEMU_that_is_no_destination_and_a_stopped_hosts_disk_stays()
    {
        await using var pool = await LivePool.StartAsync("block", 2, "db");
        var (to, from) = (pool.Nodes[0], pool.Nodes[1]);
        await from.Client.AttachAsync("db", new());
        await StartAsync(pool, to, life: 1, incoming: true, "-S");
        await from.Client.DetachAsync("db");
        await pool.Guest.AskAsync("cont");
        await NodeCluster.WaitAsync("the guest has lost the disk", async () =>
            (await to.Client.StatusAsync()).Warnings.Any(warning => warning.Contains("has lost its disks", StringComparison.Ordinal)));
        await pool.Guest.KillAsync();
        await to.Client.DetachAsync("db");
        await DeactivatedAsync(to);
        Assert.Equal(0, await pool.WritesInAsync("db"));

        await NodeCluster.WaitAsync("the disk is attached", async () => (await from.Client.AttachAsync("db", new())).State == "writer");
        await from.EndAsync();
        await NodeCluster.WaitAsync("its host counts as down", async () =>
            (await Assert.ThrowsAsync<Refusal>(() => to.Client.AttachAsync("db", new()))).Reason == AttachRequest.HostDead);
    }

    [Fact]
    public async Task R47_an_idle_attachment_expires_unless_its_process_or_its_guest_runs()
    {
        await using var pool = await LivePool.StartAsync("block", 1, "db");
        var task = await pool.Cluster.Children.StartAsync("task", "sleep", ["infinity"]);
        await StartAsync(pool, pool.Nodes[0], life: 1, incoming: false);
        await pool.Guest.WritesOnAsync();
        var expiring = new AttachRequest(IdleSeconds: 1);
        Dictionary<string, AttachRequest> kept = new()
        {
            ["permanent"] = new(), ["restored"] = expiring with { Pid = task.Pid },
            ["unplugged"] = expiring with { Qmp = pool.Cluster.Run.At("life1") },
        };
        foreach (var (disk, request) in kept.Append(new("idle", new())))
        {
            await pool.SpmAsync($"volume create --size 1M --alias {disk}");
            await pool.Nodes[0].Client.AttachAsync(disk, request);
        }
        await pool.Nodes[0].Client.AttachAsync("restored", expiring);
        // Only its client keeps this one, and a paused QEMU does not reconnect.
        await pool.Nodes[0].Client.AttachAsync("db", expiring with { Qmp = pool.Cluster.Run.At("another-guest") });
        await pool.Guest.AskAsync("stop");
        await pool.Nodes[0].KillAsync();
        await pool.RestartAsync(0, keepsPort: true);
        var node = pool.Nodes[0].Client;

        await NodeCluster.WaitAsync("the node is ready", async () => await node.AttachAsync("idle", new(IdleSeconds: 2)) is not null);
        await ExpiredAsync("idle");
        Assert.All(await Task.WhenAll(kept.Keys.Append("db").Select(node.AttachmentAsync)), one => Assert.Equal("writer", one.State));
        task.Kill();
        await pool.Guest.KillAsync();
        await Task.WhenAll(ExpiredAsync("restored"), ExpiredAsync("unplugged"), ExpiredAsync("db"));
        await NodeCluster.WaitAsync("no guest is listed", async () => await node.GuestsAsync() is []);
        Assert.Equal("writer", (await node.AttachmentAsync("permanent")).State);
        Assert.Equal(RefusalCode.Invalid, (await Assert.ThrowsAsync<Refusal>(() => node.AttachAsync("db", new(IdleSeconds: 0)))).Code);

        Task ExpiredAsync(string disk) =>
            NodeCluster.WaitAsync($"{disk} is detached", async () => (await node.AttachmentAsync(disk)).State == "none");
    }

    [Fact]
    public async Task R47_a_stopping_node_detaches_the_disk_of_a_guest_that_has_exited()
    {
        await using var pool = await LivePool.StartAsync("block", 2, "db");
        var (other, stopping) = (pool.Nodes[0], pool.Nodes[1]);
        await StartAsync(pool, stopping, life: 1, incoming: false);
        await NodeCluster.WaitAsync("the guest is watched", async () => await stopping.Client.GuestsAsync() is [{ State: "running" }]);
        await pool.Guest.QuitAsync();
        await stopping.EndAsync();
        await DeactivatedAsync(other);
    }

    /// <summary>The source of a migration keeps a detached disk active until it sees that the destination has it or has given up.</summary>
    static Task DeactivatedAsync(TestNode node) => NodeCluster.WaitAsync("no volume is active", async () =>
        (await node.Client.AskAsync(new ListVolumesRequest())).All(volume => volume.ActiveOn.Count == 0));

    static async Task StartAsync(LivePool pool, TestNode node, int life, bool incoming, params string[] more)
    {
        List<ActivateVolumeReply> disks = [];
        foreach (var (number, disk) in pool.Guest.Disks.Index())
        {
            var attached =
                await node.Client.AttachAsync(disk, new AttachRequest(Incoming: incoming, Qmp: pool.Cluster.Run.At($"life{life}")));
            var options = $"-blockdev {JsonSerializer.Serialize(new Dictionary<string, object>
            {
                ["driver"] = attached.Format, ["node-name"] = $"d{number}", ["file"] = attached.Blockdev,
            })} -device virtio-blk-pci,werror=stop,rerror=stop,drive=d{number}";
            disks.Add(new ActivateVolumeReply(attached.Volume, attached.Path, false, 0, 0, "", [],
                Disk: new DiskReply("", [], options, "")));
        }
        await pool.Guest.BootAsync(disks, more);
    }
}
