using System.Collections.Immutable;

namespace OvirtSpm.LvmMetadata.Model;

/// <summary>An immutable index of volumes by name: a shared dictionary, plus an overlay of later changes.</summary>
/// <remarks>
/// Building a persistent tree for all volumes would take a third of the time to read ten thousand. A large overlay is folded into a new
/// dictionary, so that lookups stay fast.
/// </remarks>
internal sealed class NameIndex
{
    private const int FoldAt = 2048;

    private readonly Dictionary<string, LogicalVolume> read;
    private readonly ImmutableDictionary<string, LogicalVolume?> changed;

    private NameIndex(Dictionary<string, LogicalVolume> read, ImmutableDictionary<string, LogicalVolume?> changed)
    {
        this.read = read;
        this.changed = changed;
    }

    /// <param name="volumes">The index keeps this dictionary; the caller must not change it.</param>
    public static NameIndex Of(Dictionary<string, LogicalVolume> volumes) => new(volumes, ImmutableDictionary<string, LogicalVolume?>.Empty);

    public LogicalVolume? Find(string name) =>
        !changed.IsEmpty && changed.TryGetValue(name, out var volume) ? volume : read.GetValueOrDefault(name);

    /// <param name="volume">Null removes the name.</param>
    public NameIndex With(string name, LogicalVolume? volume)
    {
        var next = changed.SetItem(name, volume);
        if (next.Count < FoldAt)
        {
            return new NameIndex(read, next);
        }
        var folded = new Dictionary<string, LogicalVolume>(read);
        foreach (var (key, value) in next)
        {
            if (value is null)
            {
                folded.Remove(key);
            }
            else
            {
                folded[key] = value;
            }
        }
        return Of(folded);
    }
}
