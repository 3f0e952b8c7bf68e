using OvirtSpm.LvmMetadata.Store;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Domain;

public sealed class SharedMetadataReadTests
{
    [Fact]
    public async Task R56_callers_that_arrive_during_a_read_share_the_next_one()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var lun = term.Lun.OpenAgain();
        var reader = await PoolDomain.OpenAsync(lun);
        var (requests, texts, slowAnswer) = (0, 0, new TaskCompletionSource());
        lun.AfterRead = (offset, length) =>
        {
            texts += offset > 0 && length > lun.SectorSize ? 1 : 0;
            // The label and both headers are read, but the last answer is late.
            lun.Reads = ++requests == 3 ? slowAnswer.Task : lun.Reads;
        };
        var running = reader.ReadMetadataAsync();
        Assert.False(running.IsCompleted);

        var volume = await term.CreateAsync();
        var late = Enumerable.Range(0, 20).Select(_ => reader.ReadMetadataAsync().AsTask()).ToList();
        slowAnswer.SetResult();

        Assert.Null((await running).Group!.Find($"{volume}"));
        Assert.All(await Task.WhenAll(late), read => Assert.NotNull(read.Group!.Find($"{volume}")));
        Assert.Equal(2, texts);
        // The second read polls a header, and then reads the label, both headers and one text.
        Assert.Equal(4 + 5, requests);
    }

    [Fact]
    public async Task A_read_that_fails_does_not_fail_the_next_one()
    {
        var lun = await TestDomain.LunAsync();
        var reader = await PoolDomain.OpenAsync(lun);
        lun.BeforeRead = _ => throw new IOException("the path is down");
        await Assert.ThrowsAsync<IOException>(async () => await reader.ReadMetadataAsync());

        lun.BeforeRead = null;

        Assert.NotNull((await reader.ReadMetadataAsync()).Group);
    }

    [Fact]
    public async Task The_check_for_moved_volumes_reads_no_text_that_the_process_already_has()
    {
        var lun = await TestDomain.LunAsync();
        var reader = await PoolDomain.OpenAsync(lun);
        await reader.ReadMetadataAsync();
        var bytes = 0;
        lun.AfterRead = (_, length) => bytes += length;

        Assert.Null(await reader.DetectMoveAsync());

        Assert.Equal(2 * lun.SectorSize, bytes);
    }

    [Fact]
    public async Task A_check_reports_no_stale_copy_while_the_SPM_is_busy()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var lun = term.Lun.OpenAgain();
        var secondHeader = (await MetadataReader.ReadAsync([lun.Metadata])).Copies[1].AreaOffsetBytes;
        var commits = 0;
        lun.BeforeRead = offset =>
        {
            if (offset == secondHeader)
            {
                Task.Run(() => term.Term.Worker.SubmitAsync("busy", draft => draft.ChangeVgTags([], [$"busy{commits++}"]))).Wait();
            }
        };

        Assert.All((await DomainCheck.RunAsync(lun)).Findings, finding => Assert.True(finding.Ok, $"{finding}"));
        Assert.All((await MetadataCheck.RunAsync([lun.Metadata])).Findings, finding => Assert.True(finding.Ok, $"{finding}"));
    }
}
