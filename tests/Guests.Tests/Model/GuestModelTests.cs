using System.Globalization;

namespace OvirtSpm.Guests.Tests.Model;

public sealed class GuestModelTests
{
    const int Steps = 60;

    [Fact]
    public void The_rules_for_registered_guests_hold_in_random_walks()
    {
        var (first, count) = (Setting("SPM_SEED", 1), Setting("SPM_SEEDS", 20));
        var violations = Enumerable.Range(first, count).Select(seed => GuestWalk.Run((ulong)seed, Steps)).OfType<string>().ToList();
        Assert.True(violations.Count == 0, string.Join('\n', violations));
    }

    static int Setting(string name, int usual) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : usual;
}
