using OvirtSpm.Contracts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Files;
using OvirtSpm.Storage.Files.Kernel;

namespace OvirtSpm.Files.Tests;

/// <summary>R54: a host that keeps the image directories sees the same volumes as one that reads them all.</summary>
public sealed class FolderCacheTests
{
    [Fact]
    public async Task R54_a_host_that_reads_around_each_step_of_the_SPM_sees_what_is_in_the_directory()
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        using var host = await OpenAsync(share);
        var comparisons = 0;
        var spm = await share.LeadAsync(1, cells: true, around: inner => new SteppedShare(inner, async (_, what, step) =>
        {
            var isRename = what.StartsWith("move ", StringComparison.Ordinal);
            await CompareIfAsync(isRename);
            await step();
            await CompareIfAsync(isRename);
        }));

        var (kept, gone) = (await spm.CreateAsync(alias: "kept"), await spm.CreateAsync(alias: "gone"));
        await spm.AskAsync(new VolumeChange.CreateSnapshot("monday", null) { Volume = kept.Volume });
        await spm.AskAsync(new VolumeChange.Resize(128 << 20) { Volume = "gone" });
        await spm.AskAsync(new VolumeChange.Merge { Volume = "kept" });
        await spm.AskAsync(new DeleteVolumeRequest(gone.Volume));
        await spm.StopAsync();

        Assert.True(comparisons > 12, $"{comparisons} comparisons");

        async Task CompareIfAsync(bool isRename)
        {
            if (isRename)
            {
                comparisons++;
                var actual = await (await FileStorage.OpenAsync(host.Share)).VolumesAsync();
                Assert.Equal(actual.All.Select(one => one.Slot), (await host.Storage.RecentAsync()).All.Select(one => one.Slot));
            }
        }
    }

    [Fact]
    public async Task R54_nothing_is_kept_under_an_SPM_that_announces_no_changes()
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        using var host = await OpenAsync(share);
        var first = await share.LeadAsync(1, cells: true);
        await first.CreateAsync(alias: "old");
        await first.CreateAsync(alias: "newest");
        await host.Storage.RecentAsync();
        var announced = new byte[host.SectorSize];
        await host.Spm.ReadAsync(SpmLayout.SlotChangesOffsetBytes, announced);
        await first.StopAsync();
        first.Domain.Dispose();

        var earlierRelease = await share.LeadAsync(2, cells: true);
        await earlierRelease.AskAsync(new VolumeChange.Resize(128 << 20) { Volume = "old" });
        await earlierRelease.Domain.Spm.WriteAsync(SpmLayout.SlotChangesOffsetBytes, announced);

        Assert.Equal(128 << 20, (await host.Storage.RecentAsync()).Find("old").Slot!.CapacityBytes);
        await earlierRelease.StopAsync();
    }

    [Fact]
    public async Task A_volume_that_is_asked_for_is_read_again_and_stays_so_while_it_is_damaged()
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        using var host = await OpenAsync(share);
        var spm = await share.LeadAsync(1, cells: true);
        var disk = await spm.CreateAsync(alias: "db");
        await spm.CreateAsync(alias: "newest");
        await host.Storage.RecentAsync();
        var file = share.FileOf(disk.Volume) + ".meta";
        var text = await File.ReadAllTextAsync(file);

        await File.WriteAllTextAsync(file, "");
        Assert.NotEmpty((await host.Storage.RecentAsync("db")).Find(disk.Volume).Problems);
        await File.WriteAllTextAsync(file, text);
        Assert.Empty((await host.Storage.RecentAsync()).Find("db").Problems);
        await spm.StopAsync();
    }

    static Task<FileDomain> OpenAsync(TestShare share) => FileDomain.OpenAsync(new LinuxShare(share.Path), readOnly: true);
}
