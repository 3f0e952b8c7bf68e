using OvirtSpm.EndToEnd.Libvirt;

namespace OvirtSpm.EndToEnd.Manual;

/// <summary>R57: the array reverts the storage under two running hosts, or a second site continues on its replica.</summary>
[Trait("suite", "libvirt")]
public sealed class RevertGuideTests
{
    const string Reported = "spm health | grep '^critical storage-reverted'";

    [Theory]
    [InlineData(false)]
    [InlineData(true, Explicit = true)]
    public async Task R57_a_revert_pauses_the_guest_of_a_follower_and_the_guide_recovers_a_deleted_disk(bool isLun)
    {
        await using var reader = await GuideReader.StartAsync(isLun);
        var (follower, spm) = (reader.Pool.A, reader.Pool.B);
        await reader.CreatePoolAsync();
        await reader.CreateGuestAsync();
        await reader.DoAsync(follower, "spm guest register db; spm disk import db.raw --format raw --name lost");
        await reader.DoAsync(follower, $"spm host handover --to {spm.Name}");
        await WhileNodesAreFrozenAsync(reader, "cp -a --sparse=always WWID SNAPSHOT");
        await reader.DoAsync(spm, "spm disk delete lost --yes");
        await follower.UntilAsync("the follower has seen the deletion", "spm disk list >/run/disks && ! grep lost /run/disks");

        // The files keep their inodes, as they do on a server.
        var revert = isLun ? "cp --sparse=always SNAPSHOT WWID" : "cp -a --sparse=always SNAPSHOT/. WWID";
        await WhileNodesAreFrozenAsync(reader, revert);

        await spm.UntilAsync("the SPM reports the revert", Reported);
        await follower.UntilAsync("the guest is paused", "virsh domstate db | grep paused");
        await reader.RunAsync(follower, "systemctl stop spm-node");
        await reader.StartNodeWithoutWaitingAsync(follower);
        await follower.UntilAsync("the restarted node still reports the revert", Reported);
        await follower.RefusedAsync("spm disk create new 1G", "has gone back in time");

        reader.On("virsh destroy", (host, command) => reader.DoAsync(host, command));
        reader.On("rm -f", async (host, command) =>
        {
            await host.DoAsync("ls /var/lib/spm/reverted-*");
            return await reader.DoAsync(host, host == follower ? $"{revert}; {command}" : command);
        });
        await FollowGuideAsync(reader);
        await reader.DoAsync(spm, "spm disk export lost lost.raw --format raw; cmp db.raw lost.raw");
    }

    [Fact(Explicit = true)]
    public async Task The_guide_reverts_a_LUN_whose_nodes_were_stopped_first()
    {
        await using var reader = await GuideReader.StartAsync(isLun: true);
        await reader.CreatePoolAsync();
        await reader.CreateGuestAsync();
        await reader.TypeAsync("spm guest register db");
        await WhileNodesAreFrozenAsync(reader, "cp --sparse=always WWID SNAPSHOT");
        await reader.TypeAsync("spm disk snapshot db later");

        reader.On("virsh destroy", (host, command) => reader.DoAsync(host, command));
        reader.On("rm -f", (host, command) =>
            reader.DoAsync(host, host == reader.Pool.A ? $"cp --sparse=always SNAPSHOT WWID; {command}" : command));
        await FollowGuideAsync(reader);

        Assert.DoesNotContain("later", await reader.DoAsync(reader.Pool.A, "spm disk info db"), StringComparison.Ordinal);
    }

    [Fact(Explicit = true)]
    public async Task R57_the_SPM_notices_that_its_directory_was_replaced_by_an_older_copy()
    {
        await using var reader = await GuideReader.StartAsync(isLun: false);
        var spm = reader.Pool.A;
        await reader.CreatePoolAsync();
        await WhileNodesAreFrozenAsync(reader, "cp -a --sparse=always WWID SNAPSHOT");
        await reader.TypeAsync("spm disk create new 16M");

        await WhileNodesAreFrozenAsync(reader, "mkdir OLD; mv WWID/* OLD; cp -a --sparse=always SNAPSHOT/. WWID");

        await spm.UntilAsync("the SPM records the revert", "ls /var/lib/spm/reverted-*");
    }

    [Fact(Explicit = true)]
    public async Task The_guide_starts_a_guest_from_a_replica_at_a_second_site()
    {
        await using var reader = await GuideReader.StartAsync(isLun: true);
        var (first, second) = (reader.Pool.A, reader.Pool.B);
        await reader.TypeAsync("spm init --domain /dev/mapper/WWID");
        await reader.CreateGuestAsync();
        await reader.TypeAsync("spm guest register db");
        await first.KillAsync("node");
        await reader.DoAsync(first, "cp --sparse=always WWID REPLICA; virsh destroy db; rm WWID");

        reader.On("spm join", async (host, command) =>
        {
            var printed = await reader.DoAsync(host, $"{command} --watchdog none");
            await reader.StartNodeWithoutWaitingAsync(host);
            await host.UntilAsync("the first site counts as dead", $"spm host list | grep '{first.Name} .* dead'");
            return printed;
        });
        reader.On("spm host confirm-dead", (host, command) => reader.DoAsync(host, $"{command} --yes {first.Name}"));
        await reader.FollowAsync("recovery", "Continue on a replica");

        Assert.Equal("running", await second.DoAsync("virsh domstate db"));
    }

    static async Task FollowGuideAsync(GuideReader reader)
    {
        reader.On("spm volume deactivate", async (host, command) =>
        {
            await host.KnowsTheSpmAsync();
            return await reader.DoAsync(host, command);
        });
        await reader.FollowAsync("recovery", "Revert the storage to the array's snapshot");
        Assert.Equal("running", await reader.Pool.A.DoAsync("virsh domstate db"));
    }

    /// <summary>An array takes or restores a snapshot at one instant.</summary>
    static async Task WhileNodesAreFrozenAsync(GuideReader reader, string script)
    {
        LibvirtHost[] hosts = [reader.Pool.A, reader.Pool.B];
        await Task.WhenAll(hosts.Select(host => host.DoAsync($"kill -STOP {LibvirtHost.Pid("node")}")));
        await reader.DoAsync(hosts[0], script);
        await Task.WhenAll(hosts.Select(host => host.DoAsync($"kill -CONT {LibvirtHost.Pid("node")}")));
    }
}
