using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Node.Hosting;

/// <summary>Builds the error for a volume that is not active on this host, naming the hosts where it is.</summary>
static class NotHere
{
    public static async Task<Refusal> RefusalAsync(Membership membership, VolumeInfo volume, IEnumerable<int> hosts)
    {
        var records = await Task.WhenAll(hosts.Select(async host => (Host: host, Record: await membership.ReadRecordAsync(host))));
        return Refusal.Conflict(
            $"volume {volume.Name}{(volume.Alias is { } alias ? $" ('{alias}')" : "")} is not active on this host, "
            + $"'{membership.Identity.Name}', but on "
            + string.Join(", ", records.Select(user =>
                KnownHost.Label(user.Host, user.Record?.Name) + (user.Record?.Url is { Length: > 0 } url
                    ? $" at {membership.Identity.Show(url)}" : "")))
            + ". Deactivate it there, or from here with --on.");
    }
}
