using OvirtSpm.Contracts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Files;
using OvirtSpm.Storage.Files.Kernel;

namespace OvirtSpm.Files.Tests;

/// <summary>R57 in a directory.</summary>
public sealed class RevertedShareTests
{
    [Fact]
    public async Task R57_the_SPM_changes_nothing_in_a_reverted_directory()
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        var spm = await share.LeadAsync(2, cells: true);
        var kept = await spm.CreateAsync();
        var older = await ReadAnnouncementAsync(spm.Domain);
        await spm.CreateAsync();
        WriteAnnouncement(share, older);

        await Record.ExceptionAsync(() => spm.AskAsync(new DeleteVolumeRequest(kept.Volume)));
        await spm.StopAsync();

        Assert.True(spm.Domain.Halt.IsRaised);
        Assert.Contains(await share.ListAsync(), volume => volume.Volume == kept.Volume);
        await Assert.ThrowsAsync<IOException>(() => spm.Domain.Share.CreateFolderAsync("another"));
        await Assert.ThrowsAsync<IOException>(() => spm.Domain.Ids.WriteAsync(0, new byte[spm.Domain.SectorSize]).AsTask());
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public async Task R57_a_follower_notices_a_revert_that_has_replaced_the_files(ulong lastEpoch)
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        var spm = await share.LeadAsync(2, cells: true);
        using var snapshot = share.Copy();
        if (lastEpoch > 2)
        {
            await spm.StopAsync();
            spm = await share.LeadAsync(lastEpoch, cells: true);
        }
        await spm.CreateAsync();
        await spm.StopAsync();
        using var follower = await FileDomain.OpenAsync(new LinuxShare(share.Path));
        Assert.Null(await follower.DetectMoveAsync());
        Assert.False(follower.Halt.IsRaised);

        Directory.Move(share.Path, share.Beside("newer"));
        Directory.Move(snapshot.Path, share.Path);
        await follower.DetectMoveAsync();

        Assert.True(follower.Halt.IsRaised);
    }

    [Fact]
    public async Task R57_a_late_announcement_of_an_earlier_term_stops_nothing()
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        var former = await share.LeadAsync(2, cells: true);
        await former.CreateAsync();
        var late = await ReadAnnouncementAsync(former.Domain);
        await former.StopAsync();
        var spm = await share.LeadAsync(3, cells: true);
        await spm.CreateAsync();
        WriteAnnouncement(share, late);

        await spm.CreateAsync();
        await spm.StopAsync();

        Assert.False(spm.Domain.Halt.IsRaised);
        Assert.Equal(3, (await share.ListAsync()).Count);
    }

    static async Task<byte[]> ReadAnnouncementAsync(FileDomain domain)
    {
        var sector = new byte[domain.SectorSize];
        await domain.Spm.ReadAsync(SpmLayout.SlotChangesOffsetBytes, sector);
        return sector;
    }

    static void WriteAnnouncement(TestShare share, byte[] sector)
    {
        using var file = File.OpenHandle($"{share.Path}/{DomainFiles.Spm}", FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        RandomAccess.Write(file, sector, SpmLayout.SlotChangesOffsetBytes);
        RandomAccess.FlushToDisk(file);
    }
}
