using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>One open file description. The descriptor is closed when its last lane has done its last I/O.</summary>
/// <remarks>R7: the host id's lock belongs to this description, so it is held for as long as any I/O through it is in flight.</remarks>
internal sealed class DeviceHandle : SafeHandle
{
    public DeviceHandle(int descriptor) : base(-1, ownsHandle: true) => SetHandle(descriptor);

    /// <summary>
    /// The raw descriptor, valid while a reference is held. SafeHandle's marshalling would reject already queued I/O after Dispose.
    /// </summary>
    public int Descriptor => (int)handle;

    public override bool IsInvalid => handle < 0;

    protected override bool ReleaseHandle() => Libc.close(Descriptor) == 0;
}
