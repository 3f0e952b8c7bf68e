using System.Globalization;

namespace OvirtSpm.Simulation.Campaigns;

/// <summary>What `simulate` was asked for.</summary>
internal sealed record SimulateOptions(ulong Seed, int Seeds, int Hosts, bool Trace)
{
    /// <summary>The network between the hosts fails in parts.</summary>
    public bool Cuts { get; init; }

    /// <summary>Quick takeover and fencing.</summary>
    public bool Quick { get; init; }

    /// <summary>A host writes an upload in place of the SPM.</summary>
    public bool Uploads { get; init; }

    /// <summary>The LUN is reverted, or only seems to be.</summary>
    public bool Reverts { get; init; }

    /// <summary>A host returns after it was fenced.</summary>
    public bool WrongFences { get; init; }

    public const string Usage = """
        spm simulate [--seeds N] [--seed S] [--hosts H] [--cuts] [--quick] [--uploads] [--reverts] [--wrong-fences] [--trace]
          whole nodes on a virtual disk, clock and network: half an hour of faults for each seed, checked after every event
          --seeds N   how many seeds (1000)
          --seed S    the first one (1)
          --hosts H   hosts in each world, 2 to 8 (3)
          --cuts      the network between the hosts fails in parts, too
          --quick     90 s with quick takeover, fence agents, and an SPM that stalls again and again
          --uploads   instead of random faults, a host writes an upload in place of the SPM, and a write hangs
          --reverts   instead of random faults, the LUN is reverted to a snapshot, or late writes make it look older
          --wrong-fences   instead of random faults, an agent calls a suspended host off, and that host returns
          --trace     print everything that happens; for one seed
        """;

    /// <returns>Null when the arguments make no sense.</returns>
    public static SimulateOptions? Parse(IReadOnlyList<string> args)
    {
        var options = new SimulateOptions(1, 1000, 3, false);
        for (var i = 0; i < args.Count; i++)
        {
            var number = i + 1 < args.Count && ulong.TryParse(args[i + 1], NumberStyles.None, CultureInfo.InvariantCulture, out var n) ? n : (ulong?)null;
            switch (args[i])
            {
                case "--trace":
                    options = options with { Trace = true };
                    continue;
                case "--cuts":
                    options = options with { Cuts = true };
                    continue;
                case "--quick":
                    options = options with { Quick = true };
                    continue;
                case "--uploads":
                    options = options with { Uploads = true };
                    continue;
                case "--reverts":
                    options = options with { Reverts = true };
                    continue;
                case "--wrong-fences":
                    options = options with { WrongFences = true };
                    continue;
                case "--seeds" when number is > 0 and <= 100_000_000:
                    options = options with { Seeds = (int)number };
                    break;
                case "--seed" when number is not null:
                    options = options with { Seed = number.Value };
                    break;
                case "--hosts" when number is >= 2 and <= 8:
                    options = options with { Hosts = (int)number };
                    break;
                default:
                    return null;
            }

            i++;
        }

        return options;
    }
}
