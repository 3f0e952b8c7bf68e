using OvirtSpm.Formats.Domain;

namespace OvirtSpm.VolumeOps;

/// <summary>R46: refuses maintenance that does not fit above the guests' reserve.</summary>
static class MaintenanceSpace
{
    /// <summary>An estimate this small is always accepted: it is only qcow2 tables, and must not block a merge that frees space.</summary>
    public const long ToleranceBytes = 2 << 20;

    /// <summary>The space of another domain, as its node reports it.</summary>
    public static PoolSpace Of(DomainReply domain) => new(
        domain.Space.SizeBytes, domain.Space.FreeBytes, domain.Space.PromisedBytes,
        SpaceTags.Parse([]) with { ReserveMib = domain.Space.ReserveBytes >> 20 }, Math.Max(domain.ExtentSizeBytes, 1 << 20));

    /// <param name="what">The start of the error message, such as "volume X was not merged".</param>
    public static void Require(PoolSpace space, long bytes, string what)
    {
        if (bytes > Math.Max(ToleranceBytes, space.MaintenanceBytes))
        {
            var shortage = bytes < space.FreeBytes ? Describe(space)
                : $"{SizeText.Format(space.FreeBytes)} are free. Delete volumes or enlarge the pool.";
            throw Refusal.NoSpace($"{what}: the pool is too full. {SizeText.Format(bytes)} are needed; {shortage}");
        }
    }

    /// <param name="mostBytes">An upper bound. If it fits, the images are not measured.</param>
    public static async Task RequireAsync(PoolSpace space, long mostBytes, Func<Task<long>> measure, string what)
    {
        if (mostBytes > space.MaintenanceBytes)
        {
            Require(space, await measure(), what);
        }
    }

    public static string Describe(PoolSpace space) =>
        $"{SizeText.Format(space.FreeBytes)} are free, and the last {SizeText.Format(space.FreeBytes - space.MaintenanceBytes)} are "
        + $"reserved for running guests. Delete volumes, enlarge the pool, or {LowerReserve(space.Rules)}.";

    public static string LowerReserve(SpaceTags rules) => rules is { ReservePercent: 0, ReserveMib: 0 }
        ? "replace this default margin with a smaller reserve: 'spm domain set --reserve 1M'"
        : "lower the reserve with 'spm domain set --reserve'";
}
