using System.Globalization;

namespace OvirtSpm.Terminal;

/// <summary>Formats the event log as table rows.</summary>
static class EventRows
{
    public static readonly string[] Columns = ["TIME (UTC)", "HOST", "KIND", "EVENT"];

    /// <summary>Sorts by event time rather than log order, because events from other hosts are recorded slightly later.</summary>
    public static IEnumerable<string[]> Of(IEnumerable<PoolEvent> events) => events.OrderBy(one => one.Time).Select(Of);

    public static string[] Of(PoolEvent one) =>
    [
        one.Time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss.fff", CultureInfo.InvariantCulture), one.Host ?? "", one.Kind,
        one.Text + (one.By is { } who ? $" (requested by {who})" : "") + (one.Number is null ? " (not recorded yet)" : ""),
    ];
}
