using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;
using static OvirtSpm.Tests.Shared.Refusals;

namespace OvirtSpm.Block.Tests.Spm;

public sealed class DomainRulesTests
{
    const long Gib = 1L << 30, Tib = 1L << 40;

    static CreateVolumeRequest New(string alias, long bytes = Gib, string format = "cow") =>
        new($"{Guid.NewGuid()}", null, bytes, format, alias);

    [Fact]
    public async Task A_closed_domain_refuses_new_disks_and_serves_its_own()
    {
        var (pool, _, _) = await TestPool.LeadAsync();
        await pool.AskAsync(New("disk"));
        await pool.AskAsync(New("template"));
        await pool.AskAsync(new VolumeChange.MakeTemplate { Volume = "template" });
        await pool.AskAsync(new SpaceRequest(State: "closed"));

        Assert.Equal("closed", (await pool.AskAsync(new GetDomainRequest())).Space.State);
        await RefusedAsync("--state active", pool.AskAsync(New("new")));
        await RefusedAsync("is closed", pool.AskAsync(New("clone") with { Parent = "template" }));
        await RefusedAsync("is closed", pool.AskAsync(New("copy") with { Source = "disk" }));
        await pool.AskAsync(new ExtendVolumeRequest(Gib, null, null, null) { Volume = "disk" });
        await pool.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "disk" });
        await pool.AskAsync(new VolumeChange.DeleteSnapshot("monday") { Volume = "disk" });
        await pool.AskAsync(new SpaceRequest(State: "active"));
        await pool.AskAsync(New("new"));
    }

    [Fact]
    public async Task A_disk_above_8_TiB_needs_a_higher_limit()
    {
        var (pool, _, _) = await TestPool.LeadAsync();
        await pool.AskAsync(New("raw", format: "raw"));
        await RefusedAsync("--max-disk-size", pool.AskAsync(New("large", 9 * Tib)));
        await RefusedAsync("is 8 TiB", pool.AskAsync(new ExtendVolumeRequest(9 * Tib, null, null, null) { Volume = "raw" }));
        await RefusedAsync("from 8T to 64T", pool.AskAsync(new SpaceRequest(MaxDiskBytes: 65 * Tib)));
        await pool.AskAsync(new SpaceRequest(MaxDiskBytes: 16 * Tib));

        Assert.Equal(9 * Tib, (await pool.AskAsync(New("large", 9 * Tib))).VirtualSizeBytes);
        await RefusedAsync("is 16 TiB", pool.AskAsync(new VolumeChange.Resize(17 * Tib) { Volume = "large" }));
        await RefusedAsync("virtual size of 9 TiB", pool.AskAsync(new SpaceRequest(MaxDiskBytes: 8 * Tib)));
    }

    [Fact]
    public async Task The_discard_rule_discards_exactly_what_a_deletion_frees()
    {
        var host = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        host.Removal.Freed = new FreedSpaceDiscard(host.Term, host.Trim, isOffline: true, TimeProvider.System, host.Notes).AfterAsync;
        var (first, second) = (await host.CreateAsync("raw"), await host.CreateAsync("raw"));
        var group = host.Term.Volumes.Group;

        await host.Removal.DeleteAsync($"{first}");
        await SpaceSetting.SetAsync(host.Term, new SpaceRequest(Discard: true));
        await host.Removal.DeleteAsync($"{second}");

        Assert.Equal(VolumeExtension.Segments(group, group.Find($"{second}")!), host.Discarded);
        Assert.Empty(host.Term.Volumes.View().Volumes);
    }

    [Fact]
    public async Task A_look_up_reads_only_the_slots_of_its_own_chain()
    {
        var (pool, term, _) = await TestPool.LeadAsync();
        var template = await pool.AskAsync(New("template", 1 << 20));
        await pool.AskAsync(new VolumeChange.MakeTemplate { Volume = "template" });
        foreach (var name in new[] { "a", "b", "c" })
        {
            await pool.AskAsync(New(name, 0) with { Parent = "template" });
        }

        Assert.Equal(["template", "b"], (await LunReader.ViewAsync(term.Domain, "b")).Volumes.Select(volume => volume.Alias));
        Assert.Single((await LunReader.ViewAsync(term.Domain, template.Volume)).Volumes);
        await pool.AskAsync(new VolumeChange.Rename("b") { Volume = "c" });
        Assert.Equal(2, (await LunReader.ViewAsync(term.Domain, "b")).Called("b").Count());
    }
}
