namespace OvirtSpm.Tools.Demo;

/// <summary><c>spm demo --stay</c>: a pool with writing guests and a few disks, which runs until it is interrupted.</summary>
sealed class StayingDemo(DemoOptions options, RunDirectory run, ChildProcesses children)
{
    /// <summary>The file is sparse. It is this large so that the guests' growth does not forecast a full pool.</summary>
    const long LunBytes = 200L << 30;

    const long VirtualBytes = 8L << 30;

    /// <summary>Each guest rewrites the same range, which bounds the space. Its first pass lets the disk grow for four minutes.</summary>
    const int RangeBytes = 512 << 20, WriteBytes = 1 << 20;

    static readonly TimeSpan WritePause = TimeSpan.FromMilliseconds(470);

    static readonly string[] Settings = ["--takeover", "quick", "--io-timeout", "3", "--watchdog-timeout", "0"];

    readonly PlainView view = new();

    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(DemoOptions options, CancellationToken stop)
    {
        Leftovers.Remove(CommandNote);
        using var run = RunDirectory.Create(options.Keep, DemoShow.NeededBytes);
        using var children = new ChildProcesses(run);
        await new StayingDemo(options, run, children).ServeAsync(stop);
        CommandNote("the demo has ended");
        return 0;

        static void CommandNote(string text) => Console.Error.WriteLine($"spm: {text}");
    }

    async Task ServeAsync(CancellationToken stop)
    {
        var domain = await new DemoDomain(options, view, run, children).CreateAsync(LunBytes, Settings, stop);
        var nodes = await Task.WhenAll(
            Enumerable.Range(1, options.Hosts).Select(id => NodeProcess.StartAsync(children, run, domain, id, stop)));
        List<DemoQemu> guests = [];
        try
        {
            var spm = await ElectAsync(nodes, stop);
            var others = Array.FindAll(nodes, node => node != spm);
            foreach (var (number, name) in new[] { "db", "web" }.Index())
            {
                var host = others[number % others.Length];
                await host.CreateVolumeAsync(new($"{Guid.NewGuid()}", Image: null, VirtualBytes, Format: "cow", Alias: name), stop);
                var active = await host.Api.ActivateAsync(name, readOnly: false).WaitAsync(stop);
                guests.Add(await DemoQemu.StartWithDeviceAsync(children, run, name, active.BlockDevice, stop));
                await host.Api.WatchGuestAsync(new(guests[^1].WatchSocket, name)).WaitAsync(stop);
            }
            await AddIdleDisksAsync(spm, stop);
            Invite(others[0], spm);
            var writing = Task.WhenAll(guests.Select(guest => WriteAsync(guest, stop)).Append(Task.Delay(Timeout.Infinite, stop)));
            await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            foreach (var guest in guests)
            {
                await guest.DisposeAsync();
            }
            Array.ForEach(nodes, node => node.Dispose());
        }
    }

    static async Task WriteAsync(DemoQemu guest, CancellationToken stop)
    {
        for (var offset = 0; ; offset = (offset + WriteBytes) % RangeBytes)
        {
            await guest.WriteAsync(offset, WriteBytes, stop);
            await Task.Delay(WritePause, stop);
        }
    }

    async Task<NodeProcess> ElectAsync(NodeProcess[] nodes, CancellationToken stop)
    {
        var cluster = new ClusterWatch(nodes);
        using var watching = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var watch = cluster.RunAsync(watching.Token);
        try
        {
            await cluster.WaitForElectionAsync(stop);
            view.Report($"{cluster.Leader!.Name} is the SPM");
            return cluster.Leader;
        }
        finally
        {
            await watching.CancelAsync();
            await watch;
        }
    }

    static async Task AddIdleDisksAsync(NodeProcess spm, CancellationToken stop)
    {
        foreach (var name in new[] { "mail", "archive" })
        {
            await spm.CreateVolumeAsync(new($"{Guid.NewGuid()}", Image: null, VirtualBytes, Format: "cow", Alias: name), stop);
        }
        await spm.Api.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "mail" }).WaitAsync(stop);
    }

    /// <param name="host">The host whose web UI is shown. It is not the SPM, so it survives the second suggestion.</param>
    static void Invite(NodeProcess host, NodeProcess spm)
    {
        var url = host.Api.Address.TrimEnd('/');
        // In a clone, './spm' finds the runtime for the program.
        var program = Shell.Word(Environment.GetEnvironmentVariable("SPM_LAUNCHER") ?? NodeProcess.ProgramPath);
        Console.Out.WriteLine($"""

            The pool is running, and the guests 'db' and 'web' are writing. Its web UI is at {url}/

            Try this in another terminal, and watch the web UI:
              1. Take a snapshot of a running guest:  {program} disk snapshot db tuesday --url {url}
              2. Kill the SPM, {spm.Name}:                 kill -9 {spm.Process.Pid}
              3. Ask the pool what is wrong:          {program} health --url {url}

            Ctrl-C stops everything and removes the pool.
            """);
    }
}
