using System.Collections.Concurrent;

namespace OvirtSpm.Guests.Host;

/// <summary>Which conversions this node has completed, and which have failed, for <c>spm doctor</c>.</summary>
/// <param name="folder">It has an empty file for each completed conversion.</param>
sealed class UpgradeProgress(string folder)
{
    readonly ConcurrentDictionary<Upgrade, bool> failed = [];

    public bool IsDone(Upgrade upgrade) => File.Exists(Path.Combine(folder, upgrade.Name));

    public void Complete(Upgrade upgrade)
    {
        Directory.CreateDirectory(folder);
        File.WriteAllBytes(Path.Combine(folder, upgrade.Name), []);
        failed.TryRemove(upgrade, out _);
    }

    public void Repeat(Upgrade upgrade)
    {
        if (IsDone(upgrade))
        {
            File.Delete(Path.Combine(folder, upgrade.Name));
        }
    }

    public void Fail(Upgrade upgrade) => failed[upgrade] = true;

    /// <returns>Null if nothing is pending.</returns>
    public IReadOnlyList<string>? Describe()
    {
        List<string> lines = [.. failed.Keys.Select(upgrade => upgrade.Describe()).Order(StringComparer.Ordinal)];
        return lines is [] ? null : lines;
    }
}
