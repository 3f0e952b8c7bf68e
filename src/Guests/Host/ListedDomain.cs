namespace OvirtSpm.Guests.Host;

/// <summary>A line of <c>virsh list --uuid --name</c>.</summary>
sealed record ListedDomain(Guid Uuid, string Name)
{
    const int UuidLength = 36;

    /// <remarks>A name may begin or end with spaces, but has no line break.</remarks>
    public static List<ListedDomain> Parse(string output)
    {
        List<ListedDomain> domains = [];
        foreach (var line in output.Split('\n'))
        {
            if (line.Length > UuidLength + 1 && Guid.TryParse(line[..UuidLength], out var uuid))
            {
                domains.Add(new(uuid, line[(UuidLength + 1)..]));
            }
        }
        return domains;
    }
}
