using System.Diagnostics.Metrics;
using System.Net;
using System.Text.RegularExpressions;
using OvirtSpm.Api.Client;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Metrics;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Surface;

/// <summary>The metrics of a whole node to which nothing has happened yet.</summary>
static partial class NodePage
{
    /// <summary>One line for each metric: name, type, names of its labels.</summary>
    public static async Task<IReadOnlyList<string>> LinesAsync() => [.. Lines(await ReadAsync())];

    /// <summary>As <c>GET /metrics</c> gives them.</summary>
    public static async Task<string> ReadAsync()
    {
        var state = Directory.CreateTempSubdirectory("spm-").FullName;
        try
        {
            await using (var file = File.Create(Path.Combine(state, "lun")))
            {
                file.SetLength(12L << 30);
            }
            using var lun = LunAccess.OpenLun(Path.Combine(state, "lun"), readOnly: false);
            var domain = await LunAccess.Creator(lun).CreateAsync(new DomainOptions(Guid.NewGuid()));
            var meter = new Meter(NodeMetrics.MeterName);
            using var page = new MetricsPage(meter);
            using var metrics = new NodeMetrics(meter);
            // The node joins its parts to the meter: a part that is new has its metrics here without being named above.
            var options = new NodeOptions { HostId = 1, Name = "n", State = state, RunDirectory = state, Sleep = "none" };
            var address = new NodeAddress("http://n", IPEndPoint.Parse("127.0.0.1:80"));
            var (_, service, _, _) = NodeComposition.CreateNode(
                new NodeServices(options, new(address), metrics, page, new HashSet<int>(), new ListLogger()), domain,
                parts => VolumeGroupParts.Create(parts, domain, () => PoolDomain.OpenAsync(domain.Lun)));
            service.Backups!.Record(new([new(Api.Tests.ScriptedNode.Volume.Image)], Succeeded: true), [Api.Tests.ScriptedNode.Volume]);
            metrics.Readings = () => new NodeReadings(
                "leading", 5, LeaseMarginSeconds: 1, FreeBytes: 1, Volumes: 1, HeldWrites: 0, WatchdogUnsafe: true, SizeBytes: 1, ReserveBytes: 1, SecondsToFull: 1, SpaceLevel: 0,
                Devices: [new PathReading("lun", 2, 0)], PeersReached: 1, PeersUnreachable: 0)
            {
                MetadataBytes = 1, MetadataLimitBytes = 2, ProvisionedBytes = 1, CanFill = true, WatchdogTimeoutSeconds = 60,
            };
            metrics.Health = () => Contracts.HealthReply.Of([]);
            metrics.Guests.Verdicts = () => [];
            metrics.Guests.Unrestartable = () => 0;
            metrics.Guests.Load = () => new(0, 0, 1, 0, HasLibvirt: true);
            page.Volumes = () => Metrics.DiskMetricsTests.Chain("db", snapshots: 1);
            return page.Read();
        }
        finally
        {
            Directory.Delete(state, recursive: true);
        }
    }

    static IEnumerable<string> Lines(string page)
    {
        foreach (Match type in Type().Matches(page))
        {
            var (name, kind) = (type.Groups["name"].Value, type.Groups["kind"].Value);
            var series = Series().Matches(page).Where(one => one.Groups["name"].Value == (kind == "histogram" ? $"{name}_count" : name));
            yield return string.Join(' ', series.SelectMany(one => one.Groups["label"].Captures).Select(label => label.Value).Distinct().Order(StringComparer.Ordinal).Prepend(kind).Prepend(name));
        }
    }

    [GeneratedRegex(@"^# TYPE (?<name>\S+) (?<kind>\S+)$", RegexOptions.Multiline)]
    private static partial Regex Type();

    [GeneratedRegex("""^(?<name>\w+)(\{((?<label>\w+)="[^"]*",?)*\})? """, RegexOptions.Multiline)]
    private static partial Regex Series();
}
