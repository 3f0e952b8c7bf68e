using OvirtSpm.Contracts;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Files.Tests;

/// <summary>A guest can start while the SPM concludes a dead host's merge, between the two renames that delete the merged layer.</summary>
public sealed class HalfDeletedLayerTests
{
    [Fact]
    public async Task A_start_waits_for_a_layer_that_has_lost_only_its_metadata_file()
    {
        var (lower, upper, image) = (Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid());
        using var share = await TestShare.CreateAsync(isQuick: true);
        var spm = await share.LeadAsync(1, cells: true);
        using var domain = spm.Domain;
        await spm.AskAsync(new CreateVolumeRequest($"{lower}", $"{image}", 64 << 20, "cow", "db"));
        await spm.CreateAsync(parent: $"{lower}", volume: $"{upper}");
        await spm.StopAsync();
        var whole = (await domain.Storage.VolumesAsync()).Find(upper);

        File.Delete($"{share.FileOf($"{upper}")}.meta");
        var files = await domain.Storage.VolumesAsync();

        Assert.Equal(LiveMarks.Busy, Assert.Throws<Refusal>(() => GuestDisk.Usable(files.Find(lower)!, readOnly: false, files.All)).Reason);
        Assert.Equal(upper, LiveMarks.FindOpen([.. files.All], [image], former: whole)?.Uuid);
        Assert.Null(LiveMarks.FindOpen([.. files.All], [image], former: null));
    }
}
