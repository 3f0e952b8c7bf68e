namespace OvirtSpm.Tests.Shared;

/// <summary>In the soak, a random search begins at a new seed each time and stops after a fixed time.</summary>
static class Soak
{
    /// <summary><c>SPM_SOAK_MINUTES</c> overrides it.</summary>
    public static int Minutes => Setting("SPM_SOAK_MINUTES") ?? 5;

    public static TimeSpan Duration => TimeSpan.FromMinutes(Minutes);

    /// <summary>Prints the seed, so that a failure shows it. <c>SPM_SEED</c> repeats an earlier one.</summary>
    public static int NewSeed()
    {
        var seed = Setting("SPM_SEED") ?? Random.Shared.Next();
        TestContext.Current.TestOutputHelper?.WriteLine($"SPM_SEED={seed}");
        return seed;
    }

    static int? Setting(string name) => int.TryParse(Environment.GetEnvironmentVariable(name), out var number) ? number : null;
}
