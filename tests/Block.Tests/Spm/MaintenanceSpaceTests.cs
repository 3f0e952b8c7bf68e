using OvirtSpm.Contracts;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Block.Tests.Spm;

public sealed class MaintenanceSpaceTests
{
    [Theory]
    [InlineData(200, "lower the reserve with 'spm domain set --reserve'.")]
    [InlineData(514, "256 MiB are free. Delete volumes or enlarge the pool.")]
    public void A_smaller_reserve_is_advised_only_if_it_would_help(long neededMib, string advice)
    {
        var space = new PoolSpace(7L << 30, 256L << 20, 0, SpaceTags.Parse([]) with { ReserveMib = 128 }, 1 << 20);

        var refusal = Assert.Throws<Refusal>(() => MaintenanceSpace.Require(space, neededMib << 20, "it was not compacted"));

        Assert.EndsWith(advice, refusal.Message, StringComparison.Ordinal);
    }
}
