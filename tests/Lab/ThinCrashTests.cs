using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>The program is killed after commands of lvm2 that change a volume: its successor finds the volume whole, or nothing of it.</summary>
[Collection(nameof(SharedThin))]
[Trait("suite", "lab-thin")]
public class ThinCrashTests(SharedThin shared)
{
    private const string Domain = "--domain vg:fast", Published = "lvchange *--deltag SPM_UNFINISHED*";

    [Fact(Explicit = true)]
    public Task Killed_at_any_step_it_leaves_what_was_there_or_what_was_to_be() => shared.UseAsync(async lab =>
    {
        await lab.SpmAsync($"domain create --kind thin {Domain} --device {LabThin.First}");
        await lab.KillAsync("lvrename *", $"volume create --size 40M --alias whole --preallocate {Domain}");
        Assert.Contains("whole linear", await lab.VolumesAsync("fast"));
        await lab.KillAsync(Published, $"volume create --size 100M --alias web {Domain}");
        Assert.Equal(["spm-pool thin-pool", "web thin"], await lab.VolumesAsync("fast"));

        // A template takes the place of the volume that it was: there are two for a moment, and one counts.
        await lab.Host.DoAsync("head -c 8M /dev/urandom >/tmp/data; dd if=/tmp/data of=/dev/fast/web bs=1M oflag=direct conv=notrunc 2>/dev/null");
        await lab.KillAsync(Published, $"volume template web {Domain}");
        Assert.Equal(3, (await lab.VolumesAsync("fast")).Count);
        await lab.KillAsync("lvcreate *", $"volume create --parent web --alias clone {Domain}");
        Assert.Equal(3, (await lab.VolumesAsync("fast")).Count);
        await lab.KillAsync(Published, $"volume create --parent web --alias clone {Domain}");
        await lab.Host.DoAsync("cmp -n 8M /tmp/data /dev/fast/clone");
        await lab.KillAsync("lvremove *", $"volume delete clone {Domain}");

        // One that grows must not show what others left behind its old end.
        await lab.SpmAsync($"volume create --size 40M --alias whole --preallocate {Domain}");
        await lab.Host.DoAsync("lvcreate -q -y -L 40m -n left fast && dd if=/tmp/data of=/dev/fast/left bs=1M seek=1 oflag=direct 2>/dev/null && lvremove -q -y fast/left");
        await lab.KillAsync("lvextend *fast/whole*", $"volume resize whole 80M {Domain}");
        await lab.Host.DoAsync("cmp -n 80M /dev/zero /dev/fast/whole && dd if=/tmp/data of=/dev/fast/whole bs=1M seek=50 oflag=direct conv=notrunc 2>/dev/null");
        Assert.Contains("80 MiB", await lab.SpmAsync($"volume resize whole 80M {Domain}"));
        await lab.Host.DoAsync("cmp -n 8M /tmp/data /dev/fast/whole 0 50M && lvcreate -q -s -L 8m -n theirs fast/whole");
        Assert.Contains("fast/theirs is a snapshot", await lab.RefusedAsync($"volume delete whole {Domain}"));
        await lab.Host.DoAsync("lvremove -q -y fast/theirs");
        await lab.SpmAsync($"volume delete whole {Domain}");

        var left = Assert.Single(await lab.VolumesAsync("fast", "lv_name,lv_permissions,lv_tags"), line => !line.StartsWith("spm-pool", StringComparison.Ordinal));
        Assert.Contains("read-only", left);
        Assert.Contains("SPM_TEMPLATE", left);
        await lab.SpmAsync($"domain remove --yes {Domain}");
        Assert.Equal("", await lab.Host.DoAsync($"pvs --noheadings; wipefs {LabThin.First}"));
    });
}
