using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>A domain beside what an administrator has in his group: none of it changes, whatever is done.</summary>
[Collection(nameof(SharedThin))]
[Trait("suite", "lab-thin")]
public class ThinBesideTests(SharedThin shared)
{
    private const string Domain = "--domain vg:data";

    [Fact(Explicit = true)]
    public Task Killed_while_it_makes_a_volume_it_leaves_all_of_it_or_nothing() => shared.UseAsync(lab => WalkAsync(lab, async () =>
    {
        await lab.KillAsync("lvcreate *", $"volume create --size 100M --alias first {Domain}");
        Assert.Contains("first thin", await lab.VolumesAsync("data"));
        // Each of them tidies up first what the one before it left.
        await lab.KillAsync("lvcreate *", $"volume create --size 40M --alias whole --preallocate {Domain}");
        Assert.DoesNotContain("first thin", await lab.VolumesAsync("data"));
        await lab.KillAsync("lvchange *--deltag SPM_UNFINISHED*", $"volume create --size 100M --alias theirs {Domain}");
        Assert.Equal(["spm-pool thin-pool", "theirs linear", "theirs-2 thin"], await lab.VolumesAsync("data"));
    }));

    [Fact(Explicit = true)]
    public Task A_domain_that_was_forgotten_is_found_again() => shared.UseAsync(lab => WalkAsync(lab, async () =>
    {
        const string Volume = "/dev/data/theirs-2";
        await lab.SpmAsync($"volume create --size 100M --alias theirs {Domain}");
        await lab.Host.DoAsync($"dd if=/dev/urandom of={Volume} bs=1M count=20 oflag=direct 2>/dev/null");
        var content = await lab.SumAsync(Volume);
        await lab.SpmAsync($"domain release --yes {Domain}");
        Assert.Contains("has no domain", await lab.RefusedAsync($"volume list {Domain}"));
        Assert.Contains("Nothing was written", await lab.SpmAsync($"domain adopt {Domain}"));
        await lab.SpmAsync($"domain adopt --yes {Domain}");
        Assert.Contains("theirs", await lab.SpmAsync($"volume list {Domain}"));
        Assert.Equal(content, await lab.SumAsync(Volume));
    }));

    /// All volumes have the same content, so whatever can be seen after a kill has to have it.
    [Fact(Explicit = true)]
    public Task Killed_after_each_command_of_lvm2_it_shows_whole_volumes_only() => shared.UseAsync(lab => WalkAsync(lab, async () =>
    {
        const string Whole = """
            vgck data && for path in $(lvs --noheadings -o lv_path,lv_tags -S segtype=thin data | awk '!/SPM_UNFINISHED/ { print $1 }'); do cmp -n 4M /tmp/image $path || exit; done
            """;
        await lab.Host.DoAsync("head -c 4M /dev/urandom >/tmp/image");
        var web = Guid.NewGuid();
        string[] verbs =
        [
            $"template add /tmp/image --format raw --alias image --uuid {Guid.NewGuid()}", "template fetch image", $"volume create --parent image --alias web --uuid {web}",
            $"volume resize {web} 8M", $"volume export {web} /tmp/copy --format raw --force", $"volume rename {web} shop", $"volume set {web} --reset on", $"volume activate {web}",
        ];
        foreach (var verb in verbs)
        {
            await lab.KillAtEachStepAsync($"{verb} {Domain}", Whole);
        }
        await lab.SpmAsync($"volume deactivate shop {Domain}");
        Assert.Equal(2, (await lab.VolumesAsync("data", "segtype")).Count(type => type == "thin"));
    }));

    [Fact(Explicit = true)]
    public Task Limits_hold_and_what_is_cancelled_gives_its_space_back() => shared.UseAsync(lab => WalkAsync(lab, async () =>
    {
        const string Free = "vgs --noheadings -o vg_free_count data";
        await lab.RefusedAsync($"volume create --size 600M --preallocate {Domain}");
        await lab.SpmAsync($"volume create --size 8M --alias web {Domain}");
        // The kernel's own target, and nothing of ours in the way.
        Assert.StartsWith("0 16384 thin ", await lab.Host.DoAsync("dmsetup table data-web"));
        await lab.SpmAsync($"volume activate web --read-only {Domain}");
        Assert.NotEqual(0, (await lab.Host.RunAsync("dd if=/dev/zero of=/dev/data/web count=1 oflag=direct")).ExitCode);
        await lab.SpmAsync($"volume deactivate web {Domain}");

        var before = await lab.Host.DoAsync(Free);
        await lab.Host.DoAsync("""
            mkdir -p /run/cancel; printf '%s\n' '#!/bin/sh' 'kill -TERM $PPID; sleep 5; exec /usr/sbin/lvcreate "$@"' >/run/cancel/lvcreate; chmod +x /run/cancel/lvcreate
            """);
        Assert.Equal(1, (await lab.Host.RunAsync($"PATH=/run/cancel:$PATH {LabNode.Program} volume create --size 100M --preallocate {Domain}")).ExitCode);
        Assert.Equal(before, await lab.Host.DoAsync(Free));
    }));

    /// <param name="act">With a domain beside their volume.</param>
    private static async Task WalkAsync(LabThin lab, Func<Task> act)
    {
        var host = lab.Host;
        await host.DoAsync($"vgcreate -q data {LabThin.Second} && lvcreate -q -y -Wn -L 32M -n theirs data && dd if=/dev/urandom of=/dev/data/theirs bs=1M count=32 oflag=direct 2>/dev/null");
        var (content, before) = (await lab.SumAsync("/dev/data/theirs"), await TheirsAsync(host));
        await lab.SpmAsync($"domain adopt --pool-size 500M --yes {Domain}");
        await act();

        Assert.Contains("with volumes that do not belong to the domain: theirs",
            (await host.RunAsync($"{LabNode.Program} domain remove --yes {Domain}")).Excerpt);
        Assert.Equal(["theirs linear"], await lab.VolumesAsync("data"));
        Assert.Equal(before, await TheirsAsync(host));
        Assert.Equal(content, await lab.SumAsync("/dev/data/theirs"));
    }

    /// <summary>All that lvm2 says of it: uuid, place, tags, times.</summary>
    private static Task<string> TheirsAsync(LabHost host) =>
        host.DoAsync("vgs --noheadings -o vg_uuid,vg_tags,vg_size data; lvs --noheadings -o lv_uuid,lv_name,lv_time,lv_tags,lv_permissions,seg_pe_ranges data/theirs");
}
