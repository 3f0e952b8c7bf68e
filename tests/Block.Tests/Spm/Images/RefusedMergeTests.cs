using OvirtSpm.Contracts;
using OvirtSpm.Formats.Journal;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm.Images;

/// <summary>QEMU refuses a step of a merge for good, while this SPM stays: the disk is as usable as it was.</summary>
public sealed class RefusedMergeTests
{
    static readonly Guid below = Guid.Parse("dddddddd-0000-0000-0000-000000000001"), middle = Guid.Parse("eeeeeeee-0000-0000-0000-000000000001");
    static readonly Guid above = Guid.Parse("ffffffff-0000-0000-0000-000000000001");
    static readonly RequestId request = new(7, Guid.Parse("0f8fad5b-d9cb-469f-a165-70867728950e"), 1);

    [Theory]
    [InlineData("resize")]
    [InlineData("commit")]
    [InlineData("name")]
    public async Task The_disk_reads_as_before_nothing_stays_open_and_the_merge_can_be_asked_for_again(string step)
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        await MakeChainAsync(term);
        term.Cells.Refuse = at => at == step ? Refusal.Unavailable("Operation not supported") : null;

        var told = await Assert.ThrowsAsync<Refusal>(() => MergeAsync(term));
        Assert.Contains("Operation not supported", told.Message, StringComparison.Ordinal);
        await CheckAsync(term, step);
        var next = await TestDomain.LeadAsync(term.Lun.Copy(), epoch: 3, host: 2);
        await next.Recovery.TryAllAsync(CancellationToken.None);
        await CheckAsync(next, step);

        term.Cells.Refuse = _ => null;
        await MergeAsync(term);
        Assert.Null(term.Term.Volumes.Find(middle));
        Assert.Equal([1, 2, 3, 0], (await ReadAsync(term)).Take(4));
    }

    /// What came down before the refusal lies over what the parent held: alone it is neither, and nobody may take it for the snapshot it was.
    [Fact]
    public async Task The_parent_of_a_merge_that_stopped_half_way_is_used_only_through_the_volume_above()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        await MakeChainAsync(term);
        term.Cells.Refuse = at => at == "commit" ? Refusal.Unavailable("Input/output error") : null;
        await Assert.ThrowsAsync<Refusal>(() => MergeAsync(term));
        foreach (var act in (Func<Task>[])
        [
            () => term.Creation.CreateAsync(TestTerm.Request(Guid.NewGuid(), bytes: 0) with { Parent = $"{below}" }),
            () => term.Creation.CreateAsync(TestTerm.Request(Guid.NewGuid(), bytes: 0) with { Source = $"{below}" }),
        ])
        {
            Assert.Contains($"Merge {middle} again first", (await Assert.ThrowsAsync<Refusal>(act)).Message, StringComparison.Ordinal);
        }

        await term.Removal.DeleteAsync($"{above}");
        await term.Removal.DeleteAsync($"{middle}");
        Assert.False(term.Work.Find($"{below}").IsUsable);
        Assert.False(term.Term.Volumes.View().Volumes.Single().IsUsable);
        await term.Images.ChangeAsync(new VolumeChange.Set(Legality: "legal") { Volume = $"{below}" }, null, CancellationToken.None);
        Assert.True(term.Work.Find($"{below}").IsUsable);
        Assert.Empty(term.Work.Find($"{below}").Problems);
    }

    [Theory]
    [InlineData("commit")]
    [InlineData("name")]
    [Trait("sweep", "sim")]
    public async Task An_SPM_that_dies_while_it_takes_one_back_leaves_a_disk_that_reads_as_before(string step)
    {
        for (var after = 0; ; after += Sweep.Stride(7))
        {
            var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
            await MakeChainAsync(term);
            term.Cells.Refuse = at => at == step ? Refusal.Unavailable("Operation not supported") : null;
            term.Lun.DiesAfter = term.Lun.Writes + after;
            await Record.ExceptionAsync(() => MergeAsync(term));
            var hasDied = term.Lun.Writes >= term.Lun.DiesAfter;

            var next = await TestDomain.LeadAsync(term.Lun.Copy(), epoch: 3, host: 2);
            await new ActivationMaps(next.Domain, 1, TestDomain.ThisMachine).AdoptAsync(2);
            await next.Recovery.TryAllAsync(CancellationToken.None);
            Assert.True(next.Term.Journal.Open.IsEmpty, $"{after}: {string.Join("; ", next.Notes)}");
            Assert.Equal([1, 2, 3, 0], (await ReadAsync(next)).Take(4));
            Assert.All(next.Term.Volumes.View().Volumes, volume => Assert.True(volume.IsUsable, $"{after}: {string.Join("; ", volume.Problems)}"));
            if (next.Term.Volumes.Find(middle) is not null)
            {
                await MergeAsync(next);
            }
            Assert.Null(next.Work.Find($"{below}").Tags.PartOf);
            if (!hasDied)
            {
                Assert.InRange(after, 10, 100);
                return;
            }
        }
    }

    /// As a former version left it: the parent ILLEGAL, the operation open, and every SPM tried again.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task One_that_was_stuck_is_ended_by_the_next_SPM_done_or_taken_back(bool canBeDone)
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        await MakeChainAsync(term);
        await term.Work.BeginAsync(OperationKind.Merge, request, term.Work.Find($"{middle}"));
        await term.Work.WriteSlotAsync(term.Work.Find($"{below}"), slot => slot with { Legality = VolumeLegality.Illegal });

        var next = await TestDomain.LeadAsync(term.Lun.Copy(), epoch: 3, host: 2);
        next.Cells.Refuse = at => at == "commit" && !canBeDone ? Refusal.Unavailable("Operation not supported") : null;
        await next.Recovery.TryAllAsync(CancellationToken.None);
        Assert.Contains(next.Notes, note => note.Contains(canBeDone ? "now completed" : "is rolled back", StringComparison.Ordinal));
        Assert.Equal(canBeDone, next.Term.Volumes.Find(middle) is null);
        if (!canBeDone)
        {
            await CheckAsync(next, "commit");
        }
        Assert.Equal([1, 2, 3, 0], (await ReadAsync(next)).Take(4));
    }

    static async Task MakeChainAsync(TestTerm term)
    {
        await term.Creation.CreateAsync(TestTerm.Request(below));
        await WriteAsync(term, below, [1, 1, 1]);
        await term.Creation.CreateAsync(TestTerm.Request(middle, bytes: 2L << 30) with { Parent = $"{below}" });
        await WriteAsync(term, middle, [0, 2, 0]);
        await term.Creation.CreateAsync(TestTerm.Request(above, bytes: 0) with { Parent = $"{middle}" });
        await WriteAsync(term, above, [0, 0, 3]);
    }

    static async Task CheckAsync(TestTerm term, string step)
    {
        Assert.True(term.Term.Journal.Open.IsEmpty, step);
        Assert.Equal(3, term.Term.Volumes.View().Volumes.Count(volume => volume.IsUsable));
        var chain = term.Work.Chain(term.Work.Find($"{above}"));
        Assert.Equal([above, middle, below], chain.Select(volume => volume.Uuid));
        Assert.Equal([1, 2, 3, 0], (await ReadAsync(term)).Take(4));
    }

    static Task<byte[]> ReadAsync(TestTerm term) => term.Cells.ReadAsync([.. term.Work.Chain(term.Work.Find($"{above}")).Select(term.Work.Layer)]);

    static Task<VolumeInfo> MergeAsync(TestTerm term) => term.Images.ChangeAsync(new VolumeChange.Merge { Volume = $"{middle}" }, null, CancellationToken.None);

    static async Task WriteAsync(TestTerm term, Guid image, byte[] cells)
    {
        var layer = term.Work.Layer(term.Term.Volumes.Find(image)!);
        foreach (var (cell, value) in cells.Index().Where(c => c.Item > 0))
        {
            await term.Cells.WriteAsync(layer, cell, value);
        }
    }
}
