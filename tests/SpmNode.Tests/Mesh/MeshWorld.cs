using System.Collections.Concurrent;
using System.Net;
using OvirtSpm.Api.Http;
using OvirtSpm.Node.Mesh;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Mesh;

/// <summary>What the LUN says, in memory; several hosts in one process.</summary>
sealed class MeshWorld : IAsyncDisposable
{
    readonly ConcurrentDictionary<int, MeshHost> hosts = [];
    readonly string state = Directory.CreateTempSubdirectory("spm-mesh-").FullName;

    public HostGeneration? Spm { get; set; }

    public ConcurrentDictionary<HostGeneration, bool> Over { get; } = [];

    public IReadOnlyCollection<MeshHost> Hosts => [.. hosts.Values.OrderBy(host => host.Number)];

    /// <summary>Where the hosts listen.</summary>
    public IPAddress Address { get; init; } = IPAddress.Loopback;

    public int ConnectionsPerPeriod { get; init; } = 1000;

    public MeshHost Add(INodeService node, string? url = null)
    {
        var number = hosts.Count + 1;
        return hosts[number] = new MeshHost(this, number, url ?? $"http://host{number}", NodeKey.Open(Path.Combine(state, $"{number}"), Guid.Empty), node);
    }

    /// <summary>Runs every host's looks until something is so.</summary>
    public async Task UntilAsync(Func<bool> isSo)
    {
        var started = TimeProvider.System.GetTimestamp();
        while (!isSo())
        {
            Assert.True(TimeProvider.System.GetElapsedTime(started) < Hang.Limit, string.Join('\n', Hosts.Select(host => host.Describe())));
            await Task.WhenAll(Hosts.Where(host => host.Runs).Select(host => host.Node.StepAsync(host.Service)));
            await Task.Delay(100);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Hosts.Select(host => host.Node.DisposeAsync().AsTask()));
        Directory.Delete(state, recursive: true);
    }
}

sealed class MeshHost : IMeshDirectory
{
    readonly MeshWorld world;

    public MeshHost(MeshWorld world, int number, string url, NodeKey key, INodeService service)
    {
        (this.world, Number, Url, Key) = (world, number, url, key);
        var settings = new MeshSettings(world.Address, $"{world.Address}", 0) { ConnectionsPerPeriod = world.ConnectionsPerPeriod };
        Service = service;
        Node = new MeshNode(settings, key, this, TimeProvider.System, Log);
    }

    public int Number { get; }

    public string Url { get; }

    public NodeKey Key { get; }

    public INodeService Service { get; }

    public MeshNode Node { get; }

    public ListLogger Log { get; } = new();

    public ulong Generation { get; set; } = 1;

    public bool Runs { get; set; } = true;

    /// <summary>Its key stands on the LUN.</summary>
    public bool IsKnown { get; set; } = true;

    /// <summary>In the place of its own, when somebody else listens there.</summary>
    public int? ToldPort { get; set; }

    public HostGeneration? Self => new HostGeneration(Number, Generation);

    public HostGeneration? Spm => world.Spm;

    public bool IsInCore { get; set; } = true;

    public int Place => IsInCore ? 0 : MeshStep.CoreHosts;

    public Peer? Peer => Node.System is { } system && system.HostGeneration == Self
        ? new Peer(system.HostGeneration, $"{world.Address}", ToldPort ?? system.Port) : null;

    public Peer? Find(HostGeneration generation) =>
        world.Hosts.Select(host => host.Peer).FirstOrDefault(peer => peer?.HostGeneration == generation);

    public Peer? At(string url) => world.Hosts.FirstOrDefault(host => host.Url == url)?.Peer;

    public bool IsOver(HostGeneration generation) =>
        world.Over.ContainsKey(generation)
            || world.Hosts.Any(host => host.Number == generation.Host && host.Generation > generation.Generation);

    public bool HasRenewedWithin(HostGeneration generation, TimeSpan time) => !IsOver(generation);

    public bool Knows(string key) => world.Hosts.Any(host => host.IsKnown && host.Key.Hash == key);

    /// <summary>It is in one mesh with all of them, and has a connection to the SPM.</summary>
    public bool IsWith(params IEnumerable<MeshHost> others) => Node.System is { Place: MeshPlace.Inside } system
        && others.All(other => system.Members.Contains(other.Self!.Value) && (Spm != Self && Spm != other.Self || Reaches(other)));

    public bool Reaches(MeshHost other) => other == this || other.Peer is { } peer && Node.System?.Reaches(peer) == true;

    public string Describe() =>
        $"{Self}: {Node.System?.Place}, members {string.Join(' ', Node.System?.Members ?? new HashSet<HostGeneration>())}, "
        + $"{Node.System?.Links} links\n  {string.Join("\n  ", Log)}";
}
