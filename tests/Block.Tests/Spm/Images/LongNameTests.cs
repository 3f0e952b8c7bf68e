using OvirtSpm.Contracts;
using OvirtSpm.Formats.Journal;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Block.Tests.Spm.Images;

/// <summary>A name that was taken leaves room for all that the slot has to say later.</summary>
public sealed class LongNameTests
{
    static readonly Guid volume = Guid.Parse("eeeeeeee-0000-0000-0000-000000000001"), child = Guid.Parse("ffffffff-0000-0000-0000-000000000001");
    static readonly RequestId request = new(7, Guid.Parse("0f8fad5b-d9cb-469f-a165-70867728950e"), 1);

    [Fact]
    public async Task The_longest_name_that_is_taken_allows_every_later_operation()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var longest = Enumerable.Range(1, 100).Reverse().First(length => Taken(term, new string('顧', length)));
        Assert.InRange(longest, 65, 80);
        await term.Creation.CreateAsync(TestTerm.Request(volume, bytes: 1 << 20) with { Alias = new string('顧', longest) });
        await ChangeAsync(term, new VolumeChange.Resize(8000L << 30));
        await term.Creation.CreateAsync(TestTerm.Request(child, bytes: 0) with { Parent = $"{volume}", Alias = new string('顧', longest) });
        await term.Images.ChangeAsync(new VolumeChange.Merge { Volume = $"{child}" }, null, CancellationToken.None);
        await ChangeAsync(term, new VolumeChange.Set(Legality: "illegal"));
        await Assert.ThrowsAsync<Refusal>(() => ChangeAsync(term, new VolumeChange.Rename(new string('顧', longest + 2))));
        await Assert.ThrowsAsync<Refusal>(() => ChangeAsync(term, new VolumeChange.Set(Description: new string('顧', longest + 10))));
    }

    /// ASCII never came near the end of the slot: 210 characters are the limit, as in oVirt.
    [Fact]
    public async Task Names_of_ASCII_are_as_long_as_before()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        await term.Creation.CreateAsync(TestTerm.Request(volume) with { Alias = new string('x', 210 - DiskAlias.Describe("").Length) });
        await ChangeAsync(term, new VolumeChange.Set(Description: new string('y', 210)));
    }

    /// A former version took names that fill the slot to its last byte.
    [Fact]
    public async Task A_volume_with_a_longer_one_is_refused_before_anything_changes_and_with_what_to_do()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        await OverfullAsync(term);
        foreach (var act in (Func<Task>[])
        [
            () => ChangeAsync(term, new VolumeChange.Resize(8000L << 30)),
            () => term.Creation.CreateAsync(TestTerm.Request(child, bytes: 0) with { Parent = $"{volume}" }),
            () => ChangeAsync(term, new VolumeChange.Set(Legality: "illegal")),
        ])
        {
            var told = await Assert.ThrowsAsync<Refusal>(act);
            Assert.Contains($"'spm volume rename {volume} NAME'", told.Message, StringComparison.Ordinal);
            Assert.DoesNotContain("TextTooLong", told.Message, StringComparison.Ordinal);
            Assert.True(term.Term.Journal.Open.IsEmpty);
            Assert.Equal((1 << 20, 0L), (term.Work.Find($"{volume}").Slot!.CapacityBytes, await term.Cells.SizeAsync(term.Work.Layer(term.Work.Find($"{volume}")))));
        }
        await ChangeAsync(term, new VolumeChange.Rename("db"));
        await ChangeAsync(term, new VolumeChange.Resize(8000L << 30));
    }

    /// There the header was made larger first; the slot never could follow, and the operation stayed open.
    [Fact]
    public async Task A_resize_that_such_a_name_left_open_is_taken_back()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        await OverfullAsync(term);
        await term.Work.BeginAsync(OperationKind.Resize, request, term.Work.Find($"{volume}"), 8000L << 30);
        var next = await TestDomain.LeadAsync(term.Lun.Copy(), epoch: 3, host: 2);
        await next.Recovery.TryAllAsync(CancellationToken.None);
        Assert.True(next.Term.Journal.Open.IsEmpty, string.Join("; ", next.Notes));
        Assert.Contains(next.Notes, note => note.Contains("is rolled back", StringComparison.Ordinal)
            && note.Contains("spm volume rename", StringComparison.Ordinal));
    }

    static async Task OverfullAsync(TestTerm term)
    {
        var made = await term.Creation.CreateAsync(TestTerm.Request(volume, bytes: 1 << 20));
        var full = made.Slot!;
        while (full with { Description = full.Description + "顧" } is var more && more.Write(new byte[SlotGeometry.TextBytes]) == SlotError.None)
        {
            full = more;
        }
        while (full with { Description = full.Description + "x" } is var more && more.Write(new byte[SlotGeometry.TextBytes]) == SlotError.None)
        {
            full = more;
        }
        await new SlotStore(term.Domain.Slots, term.Domain.Uuid).WriteAsync(made.Tags.Slot!.Value, volume, full);
        await term.Term.Volumes.RefreshSlotAsync(made.Tags.Slot.Value);
    }

    static bool Taken(TestTerm term, string alias)
    {
        try
        {
            VolumeSpec.From(TestTerm.Request(volume, bytes: 1 << 20) with { Alias = alias }, term.Domain.Uuid, term.Work.ExtentBytes, new TestChoice());
            return true;
        }
        catch (Refusal)
        {
            return false;
        }
    }

    static Task<VolumeInfo> ChangeAsync(TestTerm term, VolumeChange change) =>
        term.Images.ChangeAsync(change with { Volume = $"{volume}" }, null, CancellationToken.None);
}
