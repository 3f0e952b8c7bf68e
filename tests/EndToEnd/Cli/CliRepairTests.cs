using System.Diagnostics;
using System.Text.RegularExpressions;

namespace OvirtSpm.EndToEnd.Cli;

/// <summary>The manual's repairs, on a pool that has changed since its dump.</summary>
[Trait("suite", "cli")]
public sealed class CliRepairTests : IDisposable
{
    const int MiB = 1 << 20;

    readonly CliScratch files = new();
    readonly byte[] content = [.. Enumerable.Range(0, 8 * MiB).Select(at => (byte)(at % 251))];
    CliLun? created;

    CliLun Lun => created ??= CliLun.LoopOf(12 * CliLun.Gib);

    public void Dispose()
    {
        created?.Dispose();
        files.Dispose();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false, Explicit = true)]
    public async Task After_damage_to_any_region_vgck_agrees_and_the_disk_reads_back(bool withGarbage)
    {
        await PrepareAsync();
        Func<CliLayout, (long Offset, int Length)[]>[] regions =
        [
            _ => [(0, MiB)], at => [(at.Header(0), 512)], at => [(at.Header(1), 512)], at => [at.Text(0)], at => [at.Text(1)],
            at => [at.Text(0), at.Text(1), (at.Header(0), 512), (at.Header(1), 512)], at => [(at.Ids, MiB), (at.SpmLease, MiB)],
            at => [(at.Superblock + at.Spm.Journal.OffsetBytes, (int)at.Spm.Journal.SizeBytes)],
        ];
        var layout = await CliLayout.ReadAsync(Lun);
        var data = Lun.Fingerprint(layout.Superblock + (128 * MiB), layout.FirstFreeByte);
        foreach (var region in regions)
        {
            Damage(withGarbage, region(await CliLayout.ReadAsync(Lun)));
            (await ShellAsync($"spm domain repair --domain {Lun.Path} --yes --archive dump")).Succeeded();
            Assert.DoesNotMatch("(?i)metadata|checksum|header", Lun.Lvm.MustRun("vgck", layout.Domain).Error);
            Assert.Equal(layout.FirstFreeByte, (await CliLayout.ReadAsync(Lun)).FirstFreeByte);
        }
        Assert.Equal(data, Lun.Fingerprint(layout.Superblock + (128 * MiB), layout.FirstFreeByte));
        await AssertDiskAsync("db");

        Damage(withGarbage, (layout.Slot(1), MiB));
        var lost = await ShellAsync($"spm domain repair --domain {Lun.Path} --yes --archive dump");
        Assert.Equal(1, lost.ExitCode);
        (await ShellAsync($"{Regex.Match(lost.Output, "LOST.*(spm volume set.*)").Groups[1]} --domain {Lun.Path}")).Succeeded();
        await AssertDiskAsync("recovered-1");
    }

    [Fact]
    public async Task The_procedures_of_the_manual_work_as_written()
    {
        await PrepareAsync();
        (await ShellAsync($"spm lease create --name job --domain {Lun.Path}")).Succeeded();
        var layout = await CliLayout.ReadAsync(Lun);
        Damage(withGarbage: false, (0, MiB));
        Lun.Write(512, "EFI PART"u8);
        Lun.Write((12 * CliLun.Gib) - 512, "EFI PART"u8);
        await FollowAsync("Repair a LUN");
        Assert.Equal(new byte[8], Lun.Read((12 * CliLun.Gib) - 512, 8));
        Assert.Equal("EFI PART", (await ShellAsync("head -c 8 spm-repair-*/0001-*-512")).Output);

        var named = layout.Special["xleases"];
        Damage(withGarbage: true, (layout.Vote(3), 512), (named + MiB, 512), (named + (3 * MiB) + 2048, 512));
        await FollowAsync("Repair a lease");

        layout = await CliLayout.ReadAsync(Lun);
        Damage(withGarbage: false, (512, 8), (layout.Header(0), 512), (layout.Header(1), 512));
        await FollowAsync("Restore earlier metadata");
        await AssertDiskAsync("db");
    }

    [Fact]
    public async Task R50_a_secondary_LUN_is_relabeled_and_is_not_reached_from_a_clone()
    {
        using CliLun second = CliLun.Of(2 * CliLun.Gib), unrelated = CliLun.Of(2 * CliLun.Gib);
        using var first = await CliLun.WithDomainAsync(12 * CliLun.Gib, "--device", second.Path);
        var repair = $"spm domain repair --domain {first.Path} --archive . --yes --device";
        second.Write(0, new byte[MiB]);
        (await ShellAsync($"{repair} {unrelated.Path}")).Refused("cannot be identified");
        (await ShellAsync($"{repair} {second.Path} && spm domain check --domain {first.Path}")).Succeeded();

        using CliLun clone = first.Copy(), secondClone = second.Copy();
        Assert.Contains("is a clone of", (await ShellAsync($"spm domain check --domain {clone.Path}")).Output);
        var paired = await ShellAsync($"SPM_DEVICES={secondClone.Path} spm domain check --domain {clone.Path}");
        Assert.Contains(secondClone.Path, paired.Succeeded().Output);
    }

    [Fact]
    public async Task A_read_only_export_changes_nothing_in_a_directory()
    {
        await File.WriteAllBytesAsync(files.PathOf("disk"), content);
        (await ShellAsync("mkdir nas && spm domain create --kind file --domain ./nas --io-timeout 1 "
            + "&& spm volume import disk --format raw --alias db --domain ./nas && touch before")).Succeeded();
        await AssertDiskAsync("db", "./nas");
        Assert.Empty((await ShellAsync("find nas -newer before")).Succeeded().Output);
    }

    async Task PrepareAsync()
    {
        CliLun.SkipWithoutLoop();
        await Lun.CreateDomainAsync("--extent-size", "4M");
        await File.WriteAllBytesAsync(files.PathOf("disk"), content);
        (await ShellAsync($"spm metadata dump --domain {Lun.Path} --output dump "
            + $"&& spm volume import disk --format raw --alias db --domain {Lun.Path}")).Succeeded();
    }

    void Damage(bool withGarbage, params (long Offset, int Length)[] regions)
    {
        foreach (var (offset, length) in regions)
        {
            var bytes = new byte[length];
            new Random(1).NextBytes(bytes.AsSpan(0, withGarbage ? Math.Min(length, 24 * MiB) : 0));
            Lun.Write(offset, bytes);
        }
    }

    async Task AssertDiskAsync(string disk, string? domain = null)
    {
        await FollowAsync("Recover a disk from the array's snapshot", disk, domain);
        (await ShellAsync("qemu-img compare -f raw -F qcow2 disk recovered.qcow2 && rm recovered.qcow2")).Succeeded();
    }

    async Task FollowAsync(string heading, string disk = "", string? domain = null)
    {
        domain ??= Lun.Path;
        var commands = RepairManual.Commands(
            heading, ("LUN", domain), ("WWID", domain), ("SNAPSHOT", domain), ("FILE", "dump"), ("NAME", "job"), ("DISK", disk));
        (await ShellAsync(string.Join(" && ", commands))).Succeeded();
    }

    async Task<CliResult> ShellAsync(string script)
    {
        using var shell = Process.Start(new ProcessStartInfo("sh", ["-c", $"PATH={AppContext.BaseDirectory}:$PATH; {script}"])
        {
            WorkingDirectory = files.PathOf(""), RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        var streams = await Task.WhenAll(shell.StandardOutput.ReadToEndAsync(), shell.StandardError.ReadToEndAsync()).WaitAsync(Hang.Limit);
        await shell.WaitForExitAsync();
        return new CliResult(Command: script, ExitCode: shell.ExitCode, Output: streams[0], Error: streams[1], Took: TimeSpan.Zero);
    }
}
