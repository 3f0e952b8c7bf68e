using System.Collections.Immutable;

namespace OvirtSpm.Storage.Block.Activation.Mapped.Tail;

/// <summary>The one loop that polls all tailed volumes of a domain for held requests. It runs only while there are any.</summary>
internal sealed class TailPoller(TimeProvider clock)
{
    /// <summary>The interval between polls. It usually dominates the time that a write waits.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    private readonly Lock _guard = new();
    private ImmutableArray<TailedVolume> _volumes = [];
    private bool _isRunning;

    public void Add(TailedVolume volume)
    {
        lock (_guard)
        {
            _volumes = _volumes.Add(volume);
            if (!_isRunning)
            {
                _isRunning = true;
                _ = RunAsync().NoteDefects("polling held writes");
            }
        }
    }

    public void Remove(TailedVolume volume)
    {
        lock (_guard)
        {
            _volumes = _volumes.Remove(volume);
        }
    }

    private async Task RunAsync()
    {
        while (true)
        {
            await Task.Delay(Interval, clock);
            ImmutableArray<TailedVolume> volumes;
            lock (_guard)
            {
                volumes = _volumes;
                if (volumes.IsEmpty)
                {
                    _isRunning = false;
                    return;
                }
            }
            foreach (var volume in volumes)
            {
                volume.Poll();
            }
        }
    }
}
