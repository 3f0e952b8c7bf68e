using System.Globalization;

namespace OvirtSpm.Node.Mesh;

/// <summary>One generation of a host id: from joining the pool until the id is lost or released.</summary>
readonly record struct HostGeneration(int Host, ulong Generation)
{
    const string Prefix = "life-";

    /// <summary>The Akka cluster role by which a member identifies itself.</summary>
    public string Role => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{Host}-{Generation}");

    public static HostGeneration? Of(IEnumerable<string> roles)
    {
        foreach (var role in roles)
        {
            if (role.StartsWith(Prefix, StringComparison.Ordinal) && role[Prefix.Length..].Split('-') is [var host, var generation]
                && int.TryParse(host, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
                && ulong.TryParse(generation, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            {
                return new HostGeneration(id, number);
            }
        }
        return null;
    }
}
