using System.Globalization;
using System.Text.RegularExpressions;

namespace OvirtSpm.Linux.Processes;

/// <summary>The folder of fence agents. A host's file is its first level, and each directory <c>HOST.levelN</c> is a further one.</summary>
/// <param name="owner">The user that must own the files.</param>
sealed partial class FenceAgents(string folder, TimeProvider clock, uint owner = 0)
{
    public const string DefaultFolder = "/etc/spm/fence";

    /// <summary>The file for the hosts that have none of their own. The node adds <c>port=HOST</c>.</summary>
    public const string DefaultFile = "default";

    /// <summary>The timeout for one run of an agent. By default, an agent itself waits up to 20 s for the power state to change.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    const int LastLevel = 9;

    /// <summary>The names of the hosts that have a file or a further level of their own.</summary>
    public IReadOnlyList<string> Hosts =>
    [
        .. Current(folder).Where(File.Exists).Select(path => Path.GetFileName(path)).Where(name => name != DefaultFile)
            .Union(Entries(folder).Select(HostOfLevel).OfType<string>()).Order(StringComparer.Ordinal),
    ];

    /// <summary>The old copies of hosts' files and levels.</summary>
    public IEnumerable<FenceLeftover> Leftovers => Entries(folder).Select(FenceLeftover.Of).OfType<FenceLeftover>();

    /// <summary>The entries that are named like a further level, but are not used as one.</summary>
    public IEnumerable<string> UnusedLevels =>
        Entries(folder).Where(path => LikeLevel().IsMatch(Path.GetFileName(path)) && HostOfLevel(path) is null);

    public bool Has(string host) => LevelsOf(host) is not [];

    /// <summary>A host's levels, in the order in which they are tried.</summary>
    public IReadOnlyList<FenceLevel> LevelsOf(string host)
    {
        List<FenceLevel> levels = [];
        if (host != Path.GetFileName(host))
        {
            return levels;
        }
        var first = Path.Combine(folder, Path.Exists(Path.Combine(folder, host)) ? host : DefaultFile);
        if (File.Exists(first))
        {
            levels.Add(new(1, [new FenceAgent(first, host, clock, owner) { IsDefault = Path.GetFileName(first) == DefaultFile }]));
        }
        for (var number = 2; number <= LastLevel; number++)
        {
            var directory = Path.Combine(folder, string.Create(CultureInfo.InvariantCulture, $"{host}.level{number}"));
            if (HostOfLevel(directory) is not null)
            {
                // R39: an entry that cannot be read fails its level, because it may stand for a power supply.
                var agents = Current(directory).Select(file => new FenceAgent(file, host, clock, owner) { IsFurther = true });
                var leftovers = Entries(directory).Select(FenceLeftover.Of).OfType<FenceLeftover>();
                levels.Add(new(number, [.. agents]) { Leftovers = [.. leftovers] });
            }
        }
        return levels;
    }

    /// <summary>R39: finds the first level whose agents all control power and report its state. Nothing is switched.</summary>
    /// <param name="wrongLevels">R60: the numbers of the levels that are not used.</param>
    /// <returns>The level, its agents that report "on", and why the earlier levels were passed over.</returns>
    /// <exception cref="Refusal">No level can be used.</exception>
    public async Task<(FenceLevel Level, List<FenceAgent> Powered, string? PassedOver)> ReachAsync(
        string host, IReadOnlyCollection<int>? wrongLevels = null)
    {
        List<Refusal> failures = [];
        string Reasons() => string.Join("; ", failures.Select(failed => failed.Message.TrimEnd('.'))) + ".";
        foreach (var level in LevelsOf(host))
        {
            if (wrongLevels?.Contains(level.Number) == true)
            {
                failures.Add(Refusal.Conflict($"fence level {level.Number} has reported that '{host}' is off while it was running."));
                continue;
            }
            try
            {
                await level.RequirePowerAgentsAsync();
                return (level, await level.FindPoweredAsync(), failures is [] ? null : Reasons());
            }
            catch (Refusal failed)
            {
                failures.Add(failed);
            }
        }
        throw failures is [] ? Refusal.NotFound($"'{host}' has no fence agent in {folder}.") : new Refusal(failures[0].Code, Reasons());
    }

    /// <returns>Null unless the path is the directory of a further level, and has an agent.</returns>
    static string? HostOfLevel(string path)
    {
        var host = LevelName().Match(Path.GetFileName(path)).Groups[1].Value;
        return host is not ("" or DefaultFile) && Entries(path).Any() ? host : null;
    }

    static IEnumerable<string> Current(string directory) => Entries(directory).Where(path => FenceLeftover.Of(path) is null);

    /// <summary>A directory's entries, without hidden files and the backups of editors.</summary>
    static IEnumerable<string> Entries(string directory) => !Directory.Exists(directory) ? []
        : Directory.GetFileSystemEntries(directory).Where(path => !Path.GetFileName(path).StartsWith('.') && !path.EndsWith('~'))
            .Order(StringComparer.Ordinal);

    [GeneratedRegex(@"^(.+)\.level[2-9]$")]
    private static partial Regex LevelName();

    [GeneratedRegex(@"\.level[-_ ]?[0-9]*$", RegexOptions.IgnoreCase)]
    private static partial Regex LikeLevel();
}
