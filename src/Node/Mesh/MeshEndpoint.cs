using Akka.Actor;

namespace OvirtSpm.Node.Mesh;

/// <summary>Serves the Akka requests of other hosts.</summary>
sealed class MeshEndpoint : ReceiveActor
{
    /// <summary>While the role moves, two hosts may briefly forward to each other.</summary>
    const int MaxHops = 3;

    readonly INodeService node;
    readonly Func<string, ActorSelection?> peerAt;

    /// <param name="peerAt">Returns the endpoint of the host with an API address; null if messages cannot reach it.</param>
    public MeshEndpoint(INodeService node, Func<string, ActorSelection?> peerAt)
    {
        (this.node, this.peerAt) = (node, peerAt);
        // ReceiveAsync would serialize the requests and prevent batching: a thousand extends would need a thousand commits.
        Receive<ExtendMessage>(ask => _ = AtLeaderAsync(ask.Hops, ask with { Hops = ask.Hops + 1 }, async () => await node.AskAsync(ask.Request), Sender));
        Receive<HandOverMessage>(ask => _ = AtLeaderAsync(ask.Hops, ask with { Hops = ask.Hops + 1 }, async () => await node.Hosts.HandOverAsync(ask.Request), Sender));
        Receive<EventNotice>(notice => _ = AnswerAsync(() => Task.FromResult<object?>(node.Take(notice)), Sender));
        Receive<HandOverNotice>(notice => _ = AnswerAsync(async () => await node.Hosts.HandleNoticeAsync(notice), Sender));
    }

    /// <param name="next">The message to forward if another host is the SPM.</param>
    Task AtLeaderAsync(int hops, object next, Func<Task<object?>> answer, IActorRef sender) => AnswerAsync(
        async () =>
        {
            if (await node.RedirectToLeaderAsync() is { } leader)
            {
                return PassOn(leader, hops, next, sender);
            }
            try
            {
                return await answer();
            }
            catch (Refusal refusal) when (refusal.Code == RefusalCode.NotLeader)
            {
                // The role moved while the request was being served, and nothing was written. Forward it to the new SPM.
                if (await node.RedirectToLeaderAsync() is not { } successor)
                {
                    throw;
                }
                return PassOn(successor, hops, next, sender);
            }
        },
        sender);

    /// <returns>The reply to send from here; null if the request was forwarded.</returns>
    object? PassOn(string url, int hops, object next, IActorRef sender)
    {
        if (hops >= MaxHops || peerAt(url) is not { } leader)
        {
            return new ElsewhereMessage();
        }
        leader.Tell(next, sender);
        return null;
    }

    /// <param name="answer">Returns the reply, or null if another host will send it.</param>
    static async Task AnswerAsync(Func<Task<object?>> answer, IActorRef sender)
    {
        object? reply;
        try
        {
            reply = await answer();
        }
        catch (Refusal refusal)
        {
            reply = new RefusedMessage(refusal.Code, refusal.Message);
        }
        catch (IOException failed)
        {
            reply = new RefusedMessage(RefusalCode.Unavailable, failed.Message);
        }
        catch (Exception failed)
        {
            Defects.Note(failed, "another host's message");
            // Make the sender retry over HTTP, which reports the error. Without a reply, it would wait for the timeout.
            reply = new ElsewhereMessage();
        }
        if (reply is not null)
        {
            sender.Tell(IsTooLong(reply) ? new ElsewhereMessage() : reply);
        }
    }

    /// <summary>Akka silently drops oversized messages. A segment takes up to 100 bytes.</summary>
    static bool IsTooLong(object reply) => reply is ExtendVolumeReply { Segments.Count: > MeshSettings.LargestMessageBytes / 200 };
}
