using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Json;
using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tasks;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Node.Startup;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Composition;

/// <remarks>The log belongs to the process, so these tests run alone.</remarks>
[CollectionDefinition(nameof(DiagnosticsTests), DisableParallelization = true), Collection(nameof(DiagnosticsTests))]
public sealed class DiagnosticsTests : IDisposable
{
    readonly ConcurrentQueue<string> lines = [], audit = [];

    public DiagnosticsTests() => Open(null);

    public void Dispose() => NodeLog.Open(null, NullLoggerProvider.Instance);

    [Fact]
    public async Task An_exception_in_a_route_is_logged_audited_and_reported_with_a_released_code()
    {
        ErrorReply error;
        var node = new ScriptedNode { Extend = _ => InjectedBug<ExtendVolumeReply>() };
        await using (var served = await ServedNode.StartAsync(node, new ApiServerOptions(audit: audit.Enqueue)))
        {
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            using var response = await http.PostAsJsonAsync($"{served.Url}/v1/volumes/x/extend", new { sizeBytes = 1 });
            Assert.Equal(HttpStatusCode.InternalServerError, response.StatusCode);
            error = (await response.Content.ReadFromJsonAsync<ErrorReply>(WireJson.Options))!;
        }
        Assert.Equal(("Unavailable", "DEFECT"), (error.Code, error.Reason));
        var id = AssertTrace("defect api [request ").Split(' ', ']')[3];
        Assert.Contains($"request {id} (POST /v1/volumes/x/extend)", error.Error);
        Assert.Contains($"\"status\":500,\"id\":\"{id}\"", Assert.Single(audit, line => line.Contains("\"change\"")));
    }

    [Fact]
    public async Task An_exception_in_a_task_is_logged_under_its_id()
    {
        var board = new TaskBoard();
        board.Begin("7", "copy", "v", null, (_, _) => InjectedBug<Task<VolumeReply>>());
        await board.EndOf("7");
        Assert.Equal(("failed", "DEFECT"), (board.Find("7")!.State, board.Find("7")!.Reason));
        AssertTrace("defect task [task 7]: task 7 (copy) failed");
    }

    [Fact]
    public void A_defect_in_a_background_service_is_logged_at_every_level()
    {
        Open("error");
        var loops = new BackgroundLoops(new ManualClock(), new ListLogger());
        _ = loops.EveryAsync("polling", TimeSpan.FromSeconds(1), InjectedBug<Task>, CancellationToken.None);
        AssertTrace("defect node: the background service 'polling' failed");
    }

    [Fact]
    public void A_loop_that_retries_logs_its_defect_once_and_expected_failures_never()
    {
        var bug = Assert.Throws<NotSupportedException>(InjectedBug<object>);
        foreach (var failed in new Exception[] { new IOException(), Refusal.NoSpace("full"), bug, new TaskCanceledException(), bug })
        {
            _ = Task.FromException(failed).NoteDefects("retrying");
        }
        AssertTrace("defect node: retrying failed");
    }

    [Fact]
    public void Levels_apply_per_category_and_messages_for_operators_have_no_prefix()
    {
        Open(" Debug, QMP = info ");
        using var scope = new LogScope("task", "7");
        DiagnosticLog.Qmp.Debug($"hidden {InjectedBug<int>()}");
        DiagnosticLog.Commits.Debug($"seqno {12}");
        DiagnosticLog.Node.Logger.Info("host id released");
        Assert.Contains("debug commit [task 7]: seqno 12", lines);
        Assert.Contains("host id released", lines);
    }

    [Fact]
    public void A_disabled_debug_line_neither_evaluates_nor_allocates()
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        DiagnosticLog.Commits.Debug($"seqno {InjectedBug<int>()}");
        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
    }

    [Fact]
    public void Work_that_outlives_its_request_loses_the_label()
    {
        Open("qmp=debug");
        ExecutionContext inherited;
        using (new LogScope("request", "1"))
        {
            inherited = ExecutionContext.Capture()!;
        }
        ExecutionContext.Run(inherited, _ => DiagnosticLog.Qmp.Debug($"poll {1}"), null);
        Assert.Contains("debug qmp: poll 1", lines);
    }

    [Theory]
    [InlineData("loud", "'loud' is not a log level")]
    [InlineData("qmp", "qmp=debug")]
    [InlineData("qemu=debug", "'qemu' is not a log category")]
    public void A_wrong_level_or_category_is_named(string setting, string message) =>
        Assert.Contains(message, Assert.Throws<Refusal>(() => LogLevels.Parse(setting)).Message);

    [Theory]
    [InlineData("https://user:hunter2@images.invalid/a.img")]
    [InlineData("https://user:p@hunter2@images.invalid/a.img?signature=hunter2")]
    [InlineData("s3://bucket/a.img?key=hunter2")]
    [InlineData("spm1.AAAAAAAAAAAAAAAAAAAAAA.3.x-_hunter2")]
    public async Task Secrets_in_exceptions_and_arguments_are_not_logged(string secret)
    {
        Open("process=debug");
        var refusal = Defects.RefusalOf(new FormatException($"bad '{secret}'", new IOException(secret)), DiagnosticLog.Api, "a request");
        await ProcessRunner.Start(["true", "--from", secret], failure: null).CaptureAsync();
        Assert.Contains(lines, line => line.Contains("started: true --from"));
        Assert.Contains(lines, line => line.Contains("FormatException"));
        Assert.DoesNotContain("hunter2", string.Concat([.. lines, .. audit, refusal.Message]));
    }

    static T InjectedBug<T>() => throw new NotSupportedException("injected");

    void Open(string? levels) => NodeLog.Open(levels, new NodeLogProvider((_, line) => lines.Enqueue(line), audit.Enqueue));

    string AssertTrace(string start)
    {
        var entry = Assert.Single(lines, line => line.StartsWith(start, StringComparison.Ordinal));
        Assert.Matches($@"NotSupportedException: injected\s+at .*{nameof(InjectedBug)}", entry);
        Assert.Contains(audit, line => line.StartsWith("{\"audit\":\"defect\"", StringComparison.Ordinal) && line.Contains("NotSupported"));
        return entry;
    }
}
