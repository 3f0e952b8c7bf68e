using OvirtSpm.Linux;
using OvirtSpm.Linux.Rings;
using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.Storage.Block.Kernel;

/// <summary>Reads labels through io_uring. A process can exit while multipath queues such a read, but not during a blocking one.</summary>
static class RingLabels
{
    static readonly Lazy<Ring> Shared = new(() => Ring.Start(() => { }), LazyThreadSafetyMode.PublicationOnly);

    /// <param name="data">The device's data lane, which is the only one that submits through a ring.</param>
    public static async Task<PvLabel?> ReadAsync(IDataDevice data)
    {
        await Shared.Value.YieldAsync();
        try
        {
            return await NewPhysicalVolume.ReadLabelAsync(new PvArea((DeviceLane)data));
        }
        finally
        {
            // The caller must not continue on the ring's thread.
            await Task.Yield();
        }
    }
}
