using OvirtSpm.Linux;
using OvirtSpm.LvmMetadata.Store;

namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>wipefs and mkfs take the LUN of a shared domain for empty once its label is gone.</summary>
static class SharedDomainRemains
{
    public static async Task RefuseAsync(string device)
    {
        using var opened = new ControlDevice(ControlDevice.OpenDevice(device, readOnly: true, sectorSize: null));
        if (await DeviceProbe.FindDomainRemainsAsync(opened.Metadata) is [_, ..] found)
        {
            throw Refusal.Conflict($"{device} already contains data: {string.Join(", ", found)}. --wipe overwrites it.");
        }
    }
}
