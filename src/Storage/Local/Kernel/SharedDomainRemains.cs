using OvirtSpm.Linux;
using OvirtSpm.LvmMetadata.Store;

namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>Detects the remains of a shared domain on a LUN without a label, which wipefs and mkfs consider empty.</summary>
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
