namespace OvirtSpm.Node.Kinds;

/// <summary>The location of a domain, as the user specified it.</summary>
/// <param name="Given">The value of <c>--domain</c>.</param>
/// <param name="Devices">Further devices of the domain, or places to search for them.</param>
sealed record DomainAddress(string Given, int? SectorSize = null, IReadOnlyList<string>? Devices = null)
{
    public const string WwidPrefix = "wwid:";

    /// <summary>A name that is valid in any working directory.</summary>
    public static string FullName(string given) => given.StartsWith(WwidPrefix, StringComparison.Ordinal) ? given : Path.GetFullPath(given);

    /// <summary>Rejects a directory, for commands that need a LUN.</summary>
    /// <param name="why">Completes the sentence "a file domain …", and names an alternative.</param>
    /// <exception cref="Refusal">The path is a directory.</exception>
    public static void RefuseDirectory(string given, string why)
    {
        if (Directory.Exists(given))
        {
            throw Refusal.Unsupported($"{given} is a directory: a file domain {why}.");
        }
    }
}
