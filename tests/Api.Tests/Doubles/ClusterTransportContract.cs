using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests;

/// <summary>What every way of asking other hosts keeps. An implementation derives from this and serves nodes its way.</summary>
public abstract class ClusterTransportContract
{
    static readonly ExtendVolumeRequest request = new(3L << 30, 7, 8, 9) { Volume = ScriptedNode.Volume.Volume };

    internal abstract IClusterTransport Transport { get; }

    internal abstract IPeerNotices Notices { get; }

    internal abstract IEventNotices Events { get; }

    /// <summary>Serves a node; returns its address.</summary>
    internal abstract Task<string> ServeAsync(ScriptedNode node);

    /// <summary>An address where nobody answers.</summary>
    internal abstract string Nowhere { get; }

    [Fact]
    public async Task The_request_arrives_whole_and_so_does_the_answer()
    {
        var node = new ScriptedNode();
        var reply = await Transport.ExtendAsync(await ServeAsync(node), request, default);
        Assert.Equal([request], node.Extends);
        Assert.Equal((ScriptedNode.Volume.Volume, 3L << 30, 5ul, 17u), (reply.Volume, reply.AllocatedBytes, reply.Epoch, reply.Seqno));
        Assert.Equal([new SegmentReply("pv", 4096, 3L << 30)], reply.Segments);
    }

    [Theory]
    [InlineData(RefusalCode.NoSpace)]
    [InlineData(RefusalCode.NotLeader)]
    [InlineData(RefusalCode.OutcomeUnknown)]
    [InlineData(RefusalCode.Conflict)]
    public async Task The_leaders_own_words_come_back(RefusalCode code)
    {
        var node = new ScriptedNode { Extend = _ => throw new Refusal(code, "the leader's words") };
        var refusal = await Assert.ThrowsAsync<Refusal>(async () => await Transport.ExtendAsync(await ServeAsync(node), request, default));
        Assert.Equal((code, "the leader's words"), (refusal.Code, refusal.Message));
        // A refusal is an answer: it is not asked again behind the caller's back.
        Assert.Single(node.Extends);
    }

    [Fact]
    public async Task A_node_that_leads_no_more_sends_the_request_on()
    {
        var leader = new ScriptedNode();
        var address = await ServeAsync(leader);
        var former = await ServeAsync(new ScriptedNode { Leader = () => address });
        Assert.Equal(3L << 30, (await Transport.ExtendAsync(former, request, default)).AllocatedBytes);
        Assert.Equal([request], leader.Extends);
    }

    [Fact]
    public async Task A_notice_arrives_whole_and_so_does_what_its_reader_says()
    {
        var node = new ScriptedNode { Peers = { Ready = new(false, "it is in maintenance") } };
        var notice = new HandOverNotice(HandOverStage.Prepare, 1, 17, 2);
        Assert.Equal(new(false, "it is in maintenance"), await Notices.NotifyAsync(await ServeAsync(node), notice));
        Assert.Equal([notice], node.Peers.Heard);
        Assert.Equal(RefusalCode.Unavailable, (await Assert.ThrowsAsync<Refusal>(() => Notices.NotifyAsync(Nowhere, notice))).Code);
    }

    [Fact]
    public async Task Events_are_taken_by_the_SPM_only()
    {
        var notice = new EventNotice([PoolEvent.Of(EventKind.Paused, "a guest \u001b[31m")]);
        Assert.True(await Events.NotifyAsync(await ServeAsync(new ScriptedNode()), notice));
        Assert.Equal(false, await Events.NotifyAsync(await ServeAsync(new ScriptedNode { LeaderUrl = "http://other" }), notice));
        Assert.Equal(false, await Events.NotifyAsync(Nowhere, notice));
    }

    [Fact]
    public async Task The_SPM_is_asked_for_its_role_and_a_former_one_sends_the_question_on()
    {
        var leader = new ScriptedNode();
        var address = await ServeAsync(leader);
        var former = await ServeAsync(new ScriptedNode { Leader = () => address });
        var request = new HandOverRequest("b", "it is preferred");
        Assert.Equal("b", (await Notices.AskForHandOverAsync(former, request)).To);
        Assert.Equal([request], leader.Peers.Asked);
    }

    [Fact]
    public async Task Nobody_there_is_said_and_may_be_asked_again()
    {
        var refusal = await Assert.ThrowsAsync<Refusal>(() => Transport.ExtendAsync(Nowhere, request, default));
        Assert.Equal(RefusalCode.Unavailable, refusal.Code);
    }

    [Fact]
    public async Task Whoever_stops_waiting_is_let_go_at_once()
    {
        var held = new TaskCompletionSource();
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var address = await ServeAsync(new ScriptedNode
        {
            Extend = _ =>
            {
                asked.TrySetResult();
                held.Task.Wait();
                throw Refusal.Unavailable("too late");
            },
        });
        using var stop = new CancellationTokenSource();
        var asking = Transport.ExtendAsync(address, request, stop.Token);
        await asked.Task.WaitAsync(Hang.Limit);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => asking.WaitAsync(Hang.Limit));
        held.SetResult();
    }

    [Fact]
    public async Task Many_at_once_each_get_their_own_answer()
    {
        var address = await ServeAsync(new ScriptedNode());
        var replies = await Task.WhenAll(Enumerable.Range(1, 64).Select(i => Transport.ExtendAsync(address, request with { SizeBytes = i << 20 }, default)));
        Assert.Equal(Enumerable.Range(1, 64).Select(i => (long)i << 20), replies.Select(reply => reply.AllocatedBytes));
    }
}
