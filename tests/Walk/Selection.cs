namespace OvirtSpm.Walk;

/// <summary>What the command line chooses instead of the seed. Null or empty leaves the choice to the seed.</summary>
sealed record Selection(string[] Only, string[] Without, string? SpareKind, string? Takeover, string? Messages, bool FailsSpm,
    Platform Platform, int? LatencyMilliseconds);
