using System.Collections.Concurrent;

namespace OvirtSpm.Guests.Upgrades;

/// <summary>The conversions whose last attempt has left work, for <c>spm doctor</c>.</summary>
sealed class PendingUpgrades
{
    readonly ConcurrentDictionary<Upgrade, bool> pending = [];

    public void Report(Upgrade upgrade, bool isPending) => pending[upgrade] = isPending;

    /// <returns>Null if nothing is pending.</returns>
    public IReadOnlyList<string>? Describe()
    {
        List<string> lines = [.. pending.Where(one => one.Value).Select(one => one.Key.Describe()).Order(StringComparer.Ordinal)];
        return lines is [] ? null : lines;
    }
}
