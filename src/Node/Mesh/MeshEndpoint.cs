using Akka.Actor;

namespace OvirtSpm.Node.Mesh;

/// <summary>Answers what other hosts ask this one by message.</summary>
sealed class MeshEndpoint : ReceiveActor
{
    /// <summary>While the role moves, two hosts may each take the other for the SPM for a moment.</summary>
    const int MostHops = 3;

    readonly INodeService node;
    readonly Func<string, ActorSelection?> peerAt;

    /// <param name="peerAt">The endpoint of the host whose API is at an address; null where no message reaches it.</param>
    public MeshEndpoint(INodeService node, Func<string, ActorSelection?> peerAt)
    {
        (this.node, this.peerAt) = (node, peerAt);
        // Not ReceiveAsync, which takes one request after the other: a thousand extends would be a thousand commits.
        Receive<ExtendMessage>(ask => _ = AtLeaderAsync(ask.Hops, ask with { Hops = ask.Hops + 1 }, async () => await node.AskAsync(ask.Request), Sender));
        Receive<HandOverMessage>(ask => _ = AtLeaderAsync(ask.Hops, ask with { Hops = ask.Hops + 1 }, async () => await node.Hosts.HandOverAsync(ask.Request), Sender));
        Receive<EventNotice>(notice => _ = AnswerAsync(() => Task.FromResult<object?>(node.Take(notice)), Sender));
        Receive<HandOverNotice>(notice => _ = AnswerAsync(async () => await node.Hosts.HearAsync(notice), Sender));
    }

    /// <param name="next">What is sent on where another host leads.</param>
    Task AtLeaderAsync(int hops, object next, Func<Task<object?>> answer, IActorRef asker) => AnswerAsync(
        async () =>
        {
            if (await node.RedirectToLeaderAsync() is { } leader)
            {
                return PassOn(leader, hops, next, asker);
            }
            try
            {
                return await answer();
            }
            catch (Refusal refusal) when (refusal.Code == RefusalCode.NotLeader)
            {
                // Nothing was written: the role went to another host between the question and the answer. It answers instead.
                if (await node.RedirectToLeaderAsync() is not { } successor)
                {
                    throw;
                }
                return PassOn(successor, hops, next, asker);
            }
        },
        asker);

    /// <returns>What the asker is told from here; null when the leader answers it.</returns>
    object? PassOn(string url, int hops, object next, IActorRef asker)
    {
        if (hops >= MostHops || peerAt(url) is not { } leader)
        {
            return new ElsewhereMessage();
        }
        leader.Tell(next, asker);
        return null;
    }

    /// <param name="answer">Null when somebody else answers.</param>
    static async Task AnswerAsync(Func<Task<object?>> answer, IActorRef asker)
    {
        object? words;
        try
        {
            words = await answer();
        }
        catch (Refusal refusal)
        {
            words = new RefusedMessage(refusal.Code, refusal.Message);
        }
        catch (IOException failed)
        {
            words = new RefusedMessage(RefusalCode.Unavailable, failed.Message);
        }
        catch (Exception failed)
        {
            Defects.Note(failed, "another host's message");
            // Asked over HTTP it says what is wrong; without an answer the asker would wait.
            words = new ElsewhereMessage();
        }
        if (words is not null)
        {
            asker.Tell(IsTooLong(words) ? new ElsewhereMessage() : words);
        }
    }

    /// <summary>Akka drops what does not fit, and tells nobody. A segment takes up to 100 bytes.</summary>
    static bool IsTooLong(object words) => words is ExtendVolumeReply { Segments.Count: > MeshSettings.LargestMessageBytes / 200 };
}
