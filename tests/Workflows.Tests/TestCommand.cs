namespace OvirtSpm.Workflows.Tests;

/// <summary>The process that runs an operation. It can be killed at any of its requests, and then sends no further one.</summary>
/// <param name="domains">The host's domains, which are named <c>d1</c>, <c>d2</c> and so on.</param>
sealed class TestCommand(params TestNode[] domains)
{
    /// <summary>The command whose operation is running in a node, which calls its guests' records directly.</summary>
    static readonly AsyncLocal<TestCommand?> current = new();

    int points;
    volatile bool isKilled;

    /// <summary>The point at which the process dies. There is one before each request, and one before the reply to a change.</summary>
    public int KilledAt { get; init; } = int.MaxValue;

    /// <summary>Runs before each request is sent. The request is then the last of <see cref="Sent"/>.</summary>
    public Func<Task> BeforeRequest { get; set; } = () => Task.CompletedTask;

    /// <summary>Like <see cref="BeforeRequest"/>, with the request and its address. A kill meanwhile does not stop it.</summary>
    public Func<string, Task> BeforeStep { get; set; } = _ => Task.CompletedTask;

    /// <inheritdoc cref="NodeClient.WaitsForFailover"/>
    public bool WaitsForFailover { get; init; }

    public bool IsKilled => isKilled || Volatile.Read(ref points) >= KilledAt;

    /// <summary>The requests that reached a node, as <c>METHOD PATH</c>.</summary>
    public System.Collections.Concurrent.ConcurrentQueue<string> Sent { get; } = new();

    public WorkflowContext Context => field ??= new(Connect)
    {
        Domains = new([.. domains.Select((node, index) => new DomainNode($"d{index + 1}", node.Url))]),
    };

    public IReadOnlyList<string> Notes => Context.Progress.Details.Notes;

    /// <summary>Kills an operation at each request in turn, repeats it, and checks the result. The last run is not killed.</summary>
    /// <param name="prepare">Fills the domains, which are empty.</param>
    /// <param name="check">Runs after the operation has completed.</param>
    /// <param name="checkInterrupted">Runs between the killed operation and its repetition.</param>
    public static async Task InterruptEverywhereAsync(
        TestNode[] domains, Func<Task> prepare, Func<WorkflowContext, Task> operation, Func<Task> check,
        Func<Task>? checkInterrupted = null)
    {
        for (var point = 1; ; point += Sweep.Stride(19))
        {
            await Task.WhenAll(domains.Select(node => node.ResetAsync()));
            await prepare();
            var command = new TestCommand(domains) { KilledAt = point };
            try
            {
                await command.RunAsync(operation);
                if (command.IsKilled)
                {
                    await Task.WhenAll(domains.Select(node => node.SettleAsync()));
                    await (checkInterrupted?.Invoke() ?? Task.CompletedTask);
                    await operation(new TestCommand(domains).Context);
                }
                await check();
            }
            catch (Exception failed)
            {
                Assert.Fail($"killed at point {point}, after these requests:\n{string.Join('\n', command.Sent)}\n{failed}");
            }
            if (!command.IsKilled)
            {
                TestContext.Current.TestOutputHelper?.WriteLine($"the operation completed before point {point}");
                Assert.True(point > 3, "the operation has hardly any requests");
                return;
            }
        }
    }

    /// <summary>A step on a guest's record. The process can die before it and after it, as with a request.</summary>
    public static async Task<T> CallAsync<T>(object step, Func<Task<T>> answer)
    {
        var command = current.Value;
        command?.Pass();
        command?.Sent.Enqueue($"CALL {step.GetType().Name}");
        await (command?.BeforeRequest() ?? Task.CompletedTask);
        await (command?.BeforeStep($"CALL {step.GetType().Name}") ?? Task.CompletedTask);
        var reply = await answer();
        if (step is not (RecordStep.Read or DefinitionStep { OnlyReads: true }))
        {
            command?.Pass();
        }
        return reply;
    }

    /// <summary>Whatever a killed operation throws is lost with its process.</summary>
    public async Task RunAsync(Func<WorkflowContext, Task> operation)
    {
        current.Value = this;
        try
        {
            await operation(Context);
        }
        catch (Exception) when (IsKilled)
        {
        }
    }

    public NodeClient Connect(string url, TimeSpan? timeout = null, SpmSilence? spm = null) =>
        new(url, timeout, new Wire(this), spm) { WaitsForFailover = WaitsForFailover };

    public void Kill() => isKilled = true;

    void Pass()
    {
        if (Interlocked.Increment(ref points) >= KilledAt || isKilled)
        {
            throw new KilledException();
        }
    }

    sealed class KilledException : Exception;

    sealed class Wire(TestCommand command) : DelegatingHandler(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false })
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken stop)
        {
            command.Pass();
            command.Sent.Enqueue($"{request.Method} {request.RequestUri!.AbsolutePath}");
            await command.BeforeRequest();
            await command.BeforeStep($"{request.Method} {request.RequestUri.PathAndQuery} at http://{request.RequestUri.Authority}");
            var response = await base.SendAsync(request, stop);
            if (request.Method != HttpMethod.Get)
            {
                command.Pass();
            }
            return response;
        }
    }
}
