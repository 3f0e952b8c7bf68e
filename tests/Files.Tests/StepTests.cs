using OvirtSpm.Contracts;

namespace OvirtSpm.Files.Tests;

/// What a change costs is counted in calls that a server answers: it must not depend on how many other disks there are.
public sealed class StepTests
{
    [Fact]
    public async Task A_change_takes_as_many_calls_beside_many_disks_as_beside_few()
    {
        var (few, many) = (await CallsAsync(3), await CallsAsync(300));
        Assert.Equal(few, many);
        Assert.All(few, change => Assert.InRange(change.Changes + change.Looks, 3, 40));
    }

    /// <returns>For each change the calls that change something, and those that read.</returns>
    static async Task<List<(string Name, int Changes, int Looks)>> CallsAsync(int others)
    {
        using var share = await TestShare.CreateAsync(isQuick: true);
        for (var other = 0; other < others; other++)
        {
            var (image, volume) = (Guid.NewGuid(), Guid.NewGuid());
            var folder = Directory.CreateDirectory(share.At($"images/{image}")).FullName;
            await File.WriteAllBytesAsync(Path.Combine(folder, $"{volume}"), new byte[512]);
            await File.WriteAllTextAsync(Path.Combine(folder, $"{volume}.meta"),
                $"CAP=1073741824\nCTIME=1700000000\nDESCRIPTION=\nDISKTYPE=DATA\nDOMAIN={TestShare.Uuid}\nFORMAT=COW\nGEN=0\nIMAGE={image}\nLEGALITY=LEGAL\nPUUID={Guid.Empty}\nSEQ=1\nTYPE=SPARSE\nVOLTYPE=LEAF\nEOF\n");
        }
        SteppedShare counted = null!;
        var spm = await share.LeadAsync(1, inner => counted = new SteppedShare(inner, (_, _, act) => act()), cells: true);
        Assert.Equal(others, spm.Pool.VolumeCount);

        var (begun, found) = ((counted.Changes, counted.Looks), new List<(string, int, int)>());
        async Task<T> Count<T>(string name, Task<T> change)
        {
            var answer = await change;
            // The space comes back behind the answer: that is a call of the same change.
            await spm.Term.WhenTidyAsync();
            found.Add((name, counted.Changes - found.Sum(one => one.Item2) - begun.Changes, counted.Looks - found.Sum(one => one.Item3) - begun.Looks));
            return answer;
        }
        var disk = await Count("create", spm.CreateAsync());
        var top = await Count("snapshot", spm.CreateAsync(parent: disk.Volume));
        await Count("rename", spm.AskAsync(new VolumeChange.Rename("other") { Volume = disk.Volume }));
        await Count("resize", spm.AskAsync(new VolumeChange.Resize(128 << 20) { Volume = top.Volume }));
        await Count("merge", spm.AskAsync(new VolumeChange.Merge { Volume = top.Volume }));
        await Count("delete", spm.AskAsync(new DeleteVolumeRequest(disk.Volume)));
        await spm.StopAsync();
        return found;
    }
}
