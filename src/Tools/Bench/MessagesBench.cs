using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.Api.Client;
using OvirtSpm.Api.Http;
using OvirtSpm.Node.Mesh;

namespace OvirtSpm.Tools.Bench;

/// <summary>Measures an extend's round trip between two hosts, alternating between Akka messages, HTTP and HTTPS.</summary>
static class MessagesBench
{
    const int Rounds = 10, AtOnce = 64;

    static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    public static async Task<IReadOnlyList<MessagesBenchResult>> RunAsync(int requests, string directory, Action<string> progress, CancellationToken stop)
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen(512);
        var url = $"http://{listener.LocalEndPoint}";
        await using var node = new BenchNode();
        using var key = NodeKey.Open(directory, Guid.Empty);
        var members = new OneKey(key);
        await using var app = ApiServer.Build(listener, node, settings: new ApiServerOptions(members: members));
        await app.StartAsync(stop);

        var (asking, answering) = (new TwoHosts(1, key.Hash), new TwoHosts(2, key.Hash));
        await using var client = MeshSystem.Start(
            new MeshSettings(IPAddress.Loopback, "127.0.0.1", 0), new HostGeneration(1, 1), key, asking, node, NullLogger.Instance);
        await using var answerer = MeshSystem.Start(
            new MeshSettings(IPAddress.Loopback, "127.0.0.1", 0), new HostGeneration(2, 1), key, answering, node, NullLogger.Instance);
        asking.Other = new Peer(new HostGeneration(2, 1), "127.0.0.1", answerer.Port);
        answering.Other = new Peer(new HostGeneration(1, 1), "127.0.0.1", client.Port);
        while (!client.Reaches(asking.Other))
        {
            await client.GreetAsync(asking.Other).WaitAsync(stop);
        }

        var lost = 0;
        await using var http = new HttpClusterTransport(Timeout);
        await using var https = new HttpClusterTransport(Timeout, members: members);
        await using var fallback = new HttpClusterTransport(Timeout) { Sent = () => Interlocked.Increment(ref lost) };
        (string Way, IClusterTransport Transport)[] ways = [("http", http), ("https", https),
            ("akka", new AkkaClusterTransport(() => client, asking, fallback, Timeout, () => { }))];
        var taken = new ConcurrentDictionary<(string Way, int AtOnce), (List<double> Milliseconds, TimeSpan Time)>();
        for (var round = 0; round <= Rounds; round++)
        {
            foreach (var (way, transport) in ways)
            {
                foreach (var atOnce in new[] { 1, AtOnce })
                {
                    var started = Stopwatch.GetTimestamp();
                    var measured = await AskAsync(transport, url, Math.Max(1, requests / Rounds / atOnce), atOnce, stop);
                    // Round 0 is the JIT warm-up.
                    if (round > 0)
                    {
                        var (all, time) = taken.GetValueOrDefault((way, atOnce), ([], TimeSpan.Zero));
                        taken[(way, atOnce)] = ([.. all, .. measured], time + Stopwatch.GetElapsedTime(started));
                    }
                }
            }
            progress($"round {round} of {Rounds}");
        }
        await app.StopAsync(stop);
        if (lost > 0)
        {
            throw Refusal.Unavailable($"{lost} requests were sent over HTTP instead of as messages: the results would be meaningless.");
        }
        return
        [
            .. taken.OrderBy(one => one.Key.AtOnce).ThenBy(one => one.Key.Way).Select(one => new MessagesBenchResult(
                one.Key.Way, one.Key.AtOnce, one.Value.Milliseconds.Count, Percentile.Of(one.Value.Milliseconds, 0.5)!.Value, Percentile.Of(one.Value.Milliseconds, 0.99)!.Value,
                Math.Round(one.Value.Milliseconds.Count / one.Value.Time.TotalSeconds))),
        ];
    }

    static async Task<IReadOnlyList<double>> AskAsync(IClusterTransport transport, string url, int each, int atOnce, CancellationToken stop)
    {
        var milliseconds = new ConcurrentBag<double>();
        await Task.WhenAll(Enumerable.Range(0, atOnce).Select(async _ =>
        {
            for (var i = 0; i < each; i++)
            {
                var started = Stopwatch.GetTimestamp();
                await transport.ExtendAsync(url, new ExtendVolumeRequest(1L << 30, HostId: 1, Generation: 1, Epoch: 1) { Volume = "v" },
                    stop);
                milliseconds.Add(Stopwatch.GetElapsedTime(started).TotalMilliseconds);
            }
        }));
        return [.. milliseconds];
    }

    /// <summary>A membership in which both hosts share one key.</summary>
    sealed class OneKey(NodeKey key) : IMembers
    {
        public X509Certificate2 Certificate => key.Certificate;

        public ValueTask<int?> FindAsync(X509Certificate2 shown) => new(NodeKey.HashOf(shown) == key.Hash ? 1 : null);

        public Task AnnouncedAsync() => Task.CompletedTask;

        public bool IsAnnounced => true;

        public bool IsAt(string host, int port, X509Certificate2 shown) => NodeKey.HashOf(shown) == key.Hash;

        public bool SpeaksTls(string host, int port) => true;

        public void Refuse(string at, bool answers) => throw new InvalidOperationException($"{at} has a different key");

        public Task DiscoverAsync(string host, int port) => Task.CompletedTask;
    }

    /// <summary>A directory that lists exactly one other host.</summary>
    sealed class TwoHosts(int self, string key) : IMeshDirectory
    {
        public Peer? Other { get; set; }

        public HostGeneration? Self => new HostGeneration(self, 1);

        public HostGeneration? Spm => null;

        public Peer? Find(HostGeneration generation) => generation == Other?.HostGeneration ? Other : null;

        public Peer? At(string url) => Other;

        public bool IsOver(HostGeneration generation) => false;

        public bool HasRenewedWithin(HostGeneration generation, TimeSpan time) => true;

        public bool Knows(string shown) => shown == key;
    }
}

/// <param name="Way"><c>akka</c>, <c>http</c>, or <c>https</c> (mutual TLS with host keys).</param>
sealed record MessagesBenchResult(string Way, int AtOnce, int Requests, double P50Milliseconds, double P99Milliseconds, double PerSecond);
