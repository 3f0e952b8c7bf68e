using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Remote;

namespace OvirtSpm.Node.Mesh;

/// <summary>Tracks the hosts that messages currently reach.</summary>
/// <remarks>
/// When a connection fails, Akka does not fail the pending requests, and silently drops new ones for a few seconds. It reports the failure
/// only on its event stream.
/// </remarks>
sealed class PeerLinks
{
    readonly ConcurrentDictionary<(Address Address, CancellationTokenSource Waiting), byte> waiting = [];
    readonly ConcurrentDictionary<Address, byte> open = [];
    volatile bool wasRefused;

    public PeerLinks(ActorSystem system)
    {
        var listener = system.ActorOf(Props.Create(() => new Listener(this)), "links");
        system.EventStream.Subscribe(listener, typeof(AssociationEvent));
        system.EventStream.Subscribe(listener, typeof(QuarantinedEvent));
        system.EventStream.Subscribe(listener, typeof(ThisActorSystemQuarantinedEvent));
    }

    /// <summary>Some host has quarantined this actor system.</summary>
    public bool WasRefused => wasRefused;

    public int Count => open.Count;

    public bool IsOpen(Address address) => open.ContainsKey(address);

    public void Open(Address address) => open[address] = 0;

    /// <summary>Cancels <paramref name="lost"/> if the connection fails before the result is disposed.</summary>
    public IDisposable Watch(Address address, CancellationTokenSource lost)
    {
        waiting[(address, lost)] = 0;
        return new Watching(this, address, lost);
    }

    /// <summary>Marks an address as failed and cancels its pending requests. New requests use HTTP immediately.</summary>
    public void Lose(Address address)
    {
        open.TryRemove(address, out _);
        foreach (var (to, lost) in waiting.Keys)
        {
            if (to.Equals(address))
            {
                Cancel(lost);
            }
        }
    }

    /// <summary>Cancels all pending requests.</summary>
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
            // The request has just completed.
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
            Receive<AssociatedEvent>(made => links.Open(made.RemoteAddress));
            Receive<AssociationErrorEvent>(failed => links.Lose(failed.RemoteAddress));
            Receive<DisassociatedEvent>(ended => links.Lose(ended.RemoteAddress));
            Receive<QuarantinedEvent>(refused => links.Lose(refused.Address));
            Receive<ThisActorSystemQuarantinedEvent>(_ => links.wasRefused = true);
        }
    }
}
