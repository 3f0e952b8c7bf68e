using System.Net;
using System.Net.Http.Json;
using OvirtSpm.Api.Http;

namespace OvirtSpm.Workflows.Tests.Disks;

/// <summary>The one loop that follows the tasks of the SPM, of guests and of sequences.</summary>
public sealed class TaskWatchTests
{
    const string OfGuest = "2-9f3c51d07be2a644", OfSequence = "disk-2-9f3c51d07be2a644", OfSpm = "0.1.1";

    static readonly ErrorReply noSpm = new("there is no SPM.", nameof(RefusalCode.Unavailable), FailoverReasons.NoSpm, null);

    [Theory]
    [InlineData(OfGuest, "v1/guest-tasks", 2)]
    [InlineData(OfSequence, "v1/disk-tasks", 2)]
    [InlineData(OfSpm, "v1/tasks", null)]
    [InlineData("disk-x-y", "v1/tasks", null)]
    public void An_id_names_the_node_that_keeps_its_task(string id, string route, int? host) =>
        Assert.Equal((route, host), (TaskId.Parse(id).Route, TaskId.Parse(id).Host));

    [Theory]
    [InlineData(OfSpm)]
    [InlineData(OfGuest)]
    [InlineData(OfSequence)]
    public async Task A_wait_survives_a_failover_also_if_it_begins_during_one(string id)
    {
        using var node = Answering(noSpm, InState(id, "running"), noSpm, InState(id, "done"));
        var watch = await TaskWatch.FindAsync(node, id, TimeProvider.System);
        Assert.Equal("done", (await watch.PollAsync(null, CancellationToken.None)).State);
    }

    [Theory]
    [InlineData(RefusalCode.NotFound)]
    [InlineData(RefusalCode.Unavailable)]
    public async Task A_wait_fails_at_once_for_an_unknown_task_or_a_node_that_is_down(RefusalCode code)
    {
        using var node = Answering(new ErrorReply("no.", $"{code}", null, null));
        Assert.Equal(code, (await Assert.ThrowsAsync<Refusal>(() => TaskWatch.FindAsync(node, OfSpm, TimeProvider.System))).Code);
    }

    [Theory]
    [InlineData(OfSpm)]
    [InlineData(OfGuest)]
    public async Task A_failure_keeps_its_code_and_reason_and_a_lost_task_has_an_unknown_outcome(string id)
    {
        var failed = InState(id, "failed") with { Error = "full.", Code = "NoSpace", Reason = "WHY" };
        using var node = Answering(failed, new ErrorReply("no such task.", nameof(RefusalCode.NotFound), null, null));
        Task FollowAsync() => new TaskWatch(node, InState(id, "running"), TimeProvider.System).FollowAsync(null, CancellationToken.None);

        var refusal = await Assert.ThrowsAsync<Refusal>(FollowAsync);
        Assert.Equal((RefusalCode.NoSpace, "WHY"), (refusal.Code, refusal.Reason));
        Assert.Equal(RefusalCode.OutcomeUnknown, (await Assert.ThrowsAsync<Refusal>(FollowAsync)).Code);
    }

    [Theory]
    [InlineData("guest-revert", "Repeat the command")]
    [InlineData("snapshot", "The pool completes the operation")]
    public async Task A_task_that_has_ended_with_its_host_says_who_completes_it(string kind, string advice)
    {
        using var node = Answering(new ErrorReply("dead.", nameof(RefusalCode.Unavailable), AttachRequest.HostDead, "hostb"));
        var watch = new TaskWatch(node, InState(OfSequence, "running") with { Kind = kind }, TimeProvider.System);

        var refusal = await Assert.ThrowsAsync<Refusal>(() => watch.FollowAsync(null, CancellationToken.None));

        Assert.Contains(advice, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("copy", "It is safe to retry.")]
    [InlineData("move", "It is safe to retry in a minute, when the source domain has released the disk.")]
    public async Task A_task_that_was_lost_with_its_SPM_says_when_to_retry(string kind, string advice)
    {
        using var node = Answering(new ErrorReply("no such task.", nameof(RefusalCode.NotFound), null, null));
        var watch = new TaskWatch(node, InState(OfSpm, "running") with { Kind = kind }, TimeProvider.System);

        var refusal = await Assert.ThrowsAsync<Refusal>(() => watch.FollowAsync(null, CancellationToken.None));

        Assert.EndsWith(advice, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(OfSpm)]
    [InlineData(OfGuest)]
    public async Task An_interrupt_cancels_the_task_once_and_waits_for_its_end(string id)
    {
        var script = new Script([InState(id, "cancelling"), InState(id, "cancelled")]);
        using var node = new NodeClient("http://127.0.0.1:1", handler: script);
        var watch = new TaskWatch(node, InState(id, "running"), TimeProvider.System);

        await Assert.ThrowsAsync<WorkCancelledException>(() => watch.FollowAsync(null, new CancellationToken(canceled: true)));
        Assert.Equal([HttpMethod.Delete, HttpMethod.Get], script.Methods);
    }

    static TaskReply InState(string id, string state) => new(id, "copy", "db", state, 0, CanCancel: true);

    static NodeClient Answering(params object[] replies) => new("http://127.0.0.1:1", handler: new Script(new(replies)));

    /// <summary>Answers each request with the next reply, without a connection.</summary>
    sealed class Script(List<object> replies) : HttpMessageHandler
    {
        public List<HttpMethod> Methods { get; } = [];

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken stop)
        {
            var reply = replies[Methods.Count];
            Methods.Add(request.Method);
            return Task.FromResult(new HttpResponseMessage(reply is ErrorReply ? HttpStatusCode.ServiceUnavailable : HttpStatusCode.OK)
            {
                Content = JsonContent.Create(reply, options: WireJson.Options),
            });
        }
    }
}
