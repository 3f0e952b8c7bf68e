namespace OvirtSpm.Tools.Demo.Verification;

/// <summary>Runs the read-only commands of stock sanlock, which need no daemon.</summary>
/// <remarks><c>SPM_SANLOCK</c> names a private copy of the program, <c>SPM_SANLOCK_LIB</c> the directory of its libraries.</remarks>
sealed class Sanlock(ChildProcesses children)
{
    public Task<ToolOutcome> DumpAsync(LeasePlace place, long length, CancellationToken stop) =>
        RunAsync(stop, "direct", "dump", $"{place}:{length}");

    public Task<ToolOutcome> ReadHostAsync(string lockspace, int hostId, LeasePlace place, CancellationToken stop) =>
        RunAsync(stop, "direct", "read_leader", "-s", $"{lockspace}:{hostId}:{place}");

    public Task<ToolOutcome> ReadResourceAsync(string lockspace, string resource, LeasePlace place, CancellationToken stop) =>
        RunAsync(stop, "direct", "read_leader", "-r", $"{lockspace}:{resource}:{place}");

    /// <summary>Parses the <c>name value</c> lines that <c>read_leader</c> prints.</summary>
    public static IReadOnlyDictionary<string, string> Fields(ToolOutcome outcome)
    {
        var fields = new Dictionary<string, string>();
        foreach (var line in (outcome.Output + "\n" + outcome.Errors).Split('\n'))
        {
            var words = line.Split(' ', 2, StringSplitOptions.TrimEntries);
            if (words.Length == 2)
            {
                fields.TryAdd(words[0], words[1]);
            }
        }
        return fields;
    }

    Task<ToolOutcome> RunAsync(CancellationToken stop, params IEnumerable<string> arguments)
    {
        var environment = new Dictionary<string, string>();
        if (Environment.GetEnvironmentVariable("SPM_SANLOCK_LIB") is { Length: > 0 } libraries)
        {
            environment["LD_LIBRARY_PATH"] = libraries;
        }
        var program = Environment.GetEnvironmentVariable("SPM_SANLOCK") is { Length: > 0 } chosen ? chosen : "sanlock";
        return children.RunAsync(program, arguments, TimeSpan.FromSeconds(60), stop, environment);
    }
}

/// <summary>The locations of the lockspace and the resource leases, on a LUN or in files.</summary>
sealed record LeasePlaces(LeasePlace Ids, LeasePlace Leases);

/// <summary>A lease area's location, formatted as <c>path:offset</c> for sanlock's command line.</summary>
sealed record LeasePlace(string Path, long OffsetBytes)
{
    public static implicit operator LeasePlace((string Path, long OffsetBytes) place) => new(place.Path, place.OffsetBytes);

    public override string ToString() => $"{Path.Replace(":", "\\:", StringComparison.Ordinal)}:{OffsetBytes}";
}
