using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Monitor.Tests.Doubles;

/// <summary>Storage in the test's hand.</summary>
internal sealed class ProbeDouble : IStorageProbe
{
    /// <summary>Null: it does not answer.</summary>
    public StorageHealth? Verdict { get; set; } = new StorageHealth.Broken("the path is gone");

    public List<VolumeKey> Asked { get; } = [];

    public Action<VolumeKey> OnAsk { get; set; } = _ => { };

    public ValueTask<StorageHealth> ProbeAsync(VolumeKey volume, CancellationToken stop)
    {
        Asked.Add(volume);
        OnAsk(volume);
        return Verdict is { } verdict ? new(verdict) : new(new TaskCompletionSource<StorageHealth>().Task);
    }
}
