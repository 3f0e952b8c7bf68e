using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Storage.Block.Spm.Terms;

/// <summary>Starts SPM terms in a block domain.</summary>
/// <param name="host">This host's name, which is recorded in the metadata text.</param>
sealed class VolumeGroupTakeover(PoolDomain domain, TimeProvider clock, string host, PoolCounters counters, OpenTerms? terms = null)
    : ITakeover
{
    public Task<TermStart> BeginAsync(PoolFence fence) => SpmTerm.BeginAsync(domain, fence, clock, host, counters, terms);

    public async Task<string?> RehearseAsync()
    {
        try
        {
            var read = await domain.Lun.ReadGroupAsync(domain.Seen.Newest);
            return read.Group is not { } group ? read.Problem
                : group.Uuid != domain.Group.Uuid ? "the LUN holds a different volume group"
                : domain.Devices.Short().Any() && read.WriteProblem is not null
                    ? $"it still sees the old size of an enlarged LUN. {DomainDevices.RescanAdvice}"
                : domain.MovedSince(group) ?? read.WriteProblem;
        }
        catch (IOException failed)
        {
            return failed.Message;
        }
    }

    public void Begun() => counters.TookOver();
}
