namespace OvirtSpm.EndToEnd.Manual;

/// <summary>Runs the guides for storage and hosts from top to bottom, so that no page can contradict itself.</summary>
[Trait("suite", "libvirt")]
public sealed class PoolGuideTests
{
    [Fact(Explicit = true)]
    public async Task The_guides_for_the_installation_LUNs_and_the_watchdog_work_in_their_order()
    {
        await using var reader = await GuideReader.StartAsync(isLun: true);
        await reader.FollowAsync("install");
        await reader.TypeAsync("spm disk create db 1G");
        reader.Before("spm domain resize-device", "truncate -s +10G WWID");
        // It changes the filter of lvm2, which needs block devices.
        reader.Skip("spm host setup");
        await reader.FollowAsync("luns");
        await reader.FollowAsync("fencing");
        Assert.Contains("30 s", await reader.Pool.A.DoAsync("spm domain info"));
    }

    [Fact(Explicit = true)]
    public async Task The_guides_for_NFS_access_monitoring_and_upgrades_work_in_their_order()
    {
        await using var reader = await GuideReader.StartAsync(isLun: false);
        await reader.DoAsync(reader.Pool.A, "mkdir nas");
        await reader.FollowAsync("nfs");
        await reader.FollowAsync("access");
        await reader.TypeAsync("spm backup create web --to /backup");
        await reader.FollowAsync("upgrading");
        await reader.TypeAsync("spm host maintenance host2 on");
        reader.On("spm health", (host, command) => reader.DoAsync(host, $"{command} || [ $? = 1 ]"));
        reader.On("SPM_TOKEN=", (host, command) => reader.DoAsync(host, $"{command} || [ $? = 1 ]"));
        await reader.FollowAsync("monitoring");
    }

    [Fact(Explicit = true)]
    public async Task The_guide_for_several_domains_works_in_its_order()
    {
        await using var reader = await GuideReader.StartAsync(isLun: false);
        await reader.CreatePoolAsync();
        await reader.CreateGuestAsync();
        await reader.TypeAsync("spm disk create data 1G");
        reader.On("spm domain attach", async (host, command) =>
        {
            var printed = await reader.DoAsync(host, command);
            await host.KillAsync("node", "TERM");
            await reader.Services(host).StartAsync("gateway", "main", "san2");
            await reader.Services(host).ReadyAsync(host.Address, hosts: host == reader.Pool.A ? 1 : 2);
            return printed;
        });
        reader.On("spm domain detach", async (host, command) =>
        {
            await host.KillAsync("node", "TERM");
            return await reader.DoAsync(host, $"{command} --force");
        });
        await reader.FollowAsync("domains");
        Assert.Equal("running", await reader.Pool.A.DoAsync("virsh domstate db"));
    }

    [Fact(Explicit = true)]
    public async Task The_guide_for_hosts_works_in_its_order()
    {
        await using var reader = await GuideReader.StartAsync(isLun: true);
        await reader.CreatePoolAsync();
        await reader.CreateGuestAsync();
        await reader.TypeAsync("spm guest register db");
        reader.On("spm host confirm-dead", async (host, command) =>
        {
            await reader.TypeAsync("spm guest migrate db --to host2");
            await reader.Pool.PowerOffSecondHostAsync();
            return await reader.DoAsync(host, $"{command} --yes hostb");
        });
        await reader.FollowAsync("hosts");
        Assert.Equal("running", await reader.Pool.A.DoAsync("virsh domstate db"));
        Assert.DoesNotContain("hostb", await reader.Pool.A.DoAsync("spm host list"));
    }

    [Fact(Explicit = true)]
    public async Task The_guide_for_recovery_brings_a_guest_back_after_its_array_is_lost()
    {
        await using var reader = await GuideReader.StartAsync(isLun: true);
        await reader.CreatePoolAsync();
        await reader.CreateGuestAsync();
        await reader.TypeAsync("spm guest register db");
        await reader.TypeAsync("spm backup create --all --auto --to /backup");
        reader.On("spm disk export", (host, command) =>
            reader.DoAsync(host, $"cp --sparse=always WWID SNAPSHOT; {command.Replace("DISK", "db")}"));
        reader.On("spm domain repair", async (host, command) =>
        {
            await host.DoAsync("virsh destroy db || true");
            return await reader.DoAsync(host, command);
        });
        reader.Before("virsh destroy", "virsh start db");
        reader.Before("mv /etc/spm/node.json", "rm -f WWID SNAPSHOT");
        await reader.FollowAsync("recovery", "Check a domain");
        await reader.FollowAsync("recovery", "Repair a LUN");
        await reader.FollowAsync("recovery", "Recover a disk from the array's snapshot");
        await reader.FollowAsync("recovery", "Recover from a lost array");
        await reader.TypeAsync("spm guest stop db");
        await reader.DoAsync(reader.Pool.A, "spm disk export db restored.raw --format raw; cmp db.raw restored.raw");
    }

    /// <remarks>The steps with cables, a watchdog and a BMC are in the suites lab-paths and cluster.</remarks>
    [Fact(Explicit = true)]
    public async Task The_commands_of_the_checklist_work_in_their_order()
    {
        await using var reader = await GuideReader.StartAsync(isLun: true);
        await reader.CreatePoolAsync();
        await reader.CreateGuestAsync();
        await reader.TypeAsync("spm guest register db");
        reader.Skip("spm host fence");
        reader.On("systemctl start spm-backup", (host, _) => reader.DoAsync(host, "spm backup create --all --auto --to backup"));
        reader.On("spm domain set --warn 1%", async (host, command) =>
        {
            await reader.DoAsync(host, $"spm disk resize db 20G; spm volume extend db 8G; {command}");
            await host.UntilAsync("the pool reports its space", "spm health | grep '^warning space'");
            return "";
        });
        await reader.FollowAsync("production");
        Assert.Equal("running", await reader.Pool.B.DoAsync("virsh domstate db-test"));
    }
}
