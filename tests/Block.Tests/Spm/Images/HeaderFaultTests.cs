using OvirtSpm.Contracts;
using OvirtSpm.Formats.Journal;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Block.Tests.Spm.Images;

/// A guest that took over its QEMU, or another pool, wrote a header that names a file of this host.
public sealed class HeaderFaultTests
{
    const string Fault = "its data is in another file";

    [Fact]
    public async Task A_merge_is_refused_before_the_parent_is_marked()
    {
        var (source, _) = await MovePools.StartAsync();
        foreach (var bad in new[] { MovePools.Volume, MovePools.Below })
        {
            source.Cells.Faults[$"{bad}"] = Fault;
            var refused = await Assert.ThrowsAsync<Refusal>(() => source.ChangeAsync(new RequestId(1, Guid.NewGuid(), 1), MovePools.Volume, new VolumeChange.Merge()));
            Assert.Contains(Fault, refused.Message, StringComparison.Ordinal);
            source.Cells.Faults.Clear();
            Assert.All(source.Term.Volumes.View().Volumes, volume => Assert.True(volume.IsUsable));
            Assert.True(source.Term.Journal.Open.IsEmpty);
        }
    }

    [Fact]
    public async Task What_arrives_with_such_a_header_is_not_taken_in_and_stays_where_it_was()
    {
        var (source, target) = await MovePools.StartAsync();
        target.Cells.Faults[$"{MovePools.Volume}"] = Fault;
        var refused = await Assert.ThrowsAsync<Refusal>(() => new VolumeMove(source.Leaving, target.Arriving).RunAsync("disk", new Told(_ => { }), CancellationToken.None));
        Assert.Contains(Fault, refused.Message, StringComparison.Ordinal);
        await MovePools.CheckStayedAsync(source, target, "refused");
    }
}
