using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Remote;

namespace OvirtSpm.Node.Mesh;

/// <summary>Which hosts messages do not reach at the moment.</summary>
/// <remarks>
/// Akka tells nobody who waits for an answer that the connection was refused, and for some seconds it drops what is sent there. It says so in
/// its events only.
/// </remarks>
sealed class PeerLinks
{
    /// <summary>As long as Akka drops what is sent to an address that failed (<c>retry-gate-closed-for</c>).</summary>
    static readonly TimeSpan Gate = TimeSpan.FromSeconds(5);

    readonly ConcurrentDictionary<(Address Address, CancellationTokenSource Waiting), byte> waiting = [];
    readonly ConcurrentDictionary<Address, long> lostAt = [];

    public PeerLinks(ActorSystem system)
    {
        var listener = system.ActorOf(Props.Create(() => new Listener(this)), "links");
        system.EventStream.Subscribe(listener, typeof(AssociationEvent));
        system.EventStream.Subscribe(listener, typeof(QuarantinedEvent));
    }

    public bool IsLost(Address address) => lostAt.TryGetValue(address, out var at) && Environment.TickCount64 - at < Gate.TotalMilliseconds;

    /// <summary>Cancelled when the connection is lost.</summary>
    public IDisposable Watch(Address address, CancellationTokenSource lost)
    {
        waiting[(address, lost)] = 0;
        return new Watching(this, address, lost);
    }

    /// <summary>It was asked and did not answer: the next requests go another way at once.</summary>
    public void Lose(Address address)
    {
        lostAt[address] = Environment.TickCount64;
        foreach (var (to, lost) in waiting.Keys)
        {
            if (to.Equals(address))
            {
                Cancel(lost);
            }
        }
    }

    /// <summary>No answer comes any more.</summary>
    public void LoseAll()
    {
        foreach (var (_, lost) in waiting.Keys)
        {
            Cancel(lost);
        }
    }

    static void Cancel(CancellationTokenSource lost)
    {
        try
        {
            lost.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // It was answered in this moment.
        }
    }

    sealed class Watching(PeerLinks links, Address address, CancellationTokenSource lost) : IDisposable
    {
        public void Dispose() => links.waiting.TryRemove((address, lost), out _);
    }

    sealed class Listener : ReceiveActor
    {
        public Listener(PeerLinks links)
        {
            Receive<AssociatedEvent>(made => links.lostAt.TryRemove(made.RemoteAddress, out _));
            Receive<AssociationErrorEvent>(failed => links.Lose(failed.RemoteAddress));
            Receive<DisassociatedEvent>(ended => links.Lose(ended.RemoteAddress));
            Receive<QuarantinedEvent>(refused => links.Lose(refused.Address));
        }
    }
}
