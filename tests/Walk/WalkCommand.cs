using System.CommandLine;
using System.CommandLine.Parsing;
using System.Diagnostics;

namespace OvirtSpm.Walk;

/// <summary><c>./spm walk</c>. Exits with 1 if it finds a fault.</summary>
static class WalkCommand
{
    const string DirectoryVariable = "SPM_WALK_DIRECTORY";

    static readonly Option<int> seed = new("--seed") { Description = "selects the pool and the steps", Required = true };
    static readonly Option<double?> minutes = new("--minutes") { Description = "start steps for this long; default 5" };
    static readonly Option<int?> steps = new("--steps") { Description = "run this many steps" };
    static readonly Option<FileInfo> program = new Option<FileInfo>("--program") { Description = "the spm to test" }.AcceptExistingOnly();
    static readonly Option<FileInfo> replay = new Option<FileInfo>("--replay") { Description = "a file of steps" }.AcceptExistingOnly();
    static readonly Option<string[]> only = Names("--only", "enable these operations and failures instead of a random subset");
    static readonly Option<string[]> without = Names("--without", "disable these operations and failures");
    static readonly Option<string> takeover = Choice("--takeover", "the takeover mode of the domains on LUNs", "quick", "proven");
    static readonly Option<string> spare = Choice("--second-domain", "the kind of the second domain", "block", "file");
    static readonly Option<string> messages = Choice("--messages", "the transport between the hosts", "akka", "http");
    static readonly Option<int?> latency = new("--latency")
        { Description = "milliseconds that each request to a LUN takes; by default the seed selects them" };
    static readonly Option<bool> site = new("--site") { Description = "instead of random steps, run those of a site with ten hosts" };
    static readonly Option<string[]> layout = new Option<string[]>("--layout")
        { Description = "run on device-mapper, on NFS, under libvirt, or on several of them", AllowMultipleArgumentsPerToken = true }
        .AcceptOnlyFromAmong("mapped", "nfs", "libvirt");
    static readonly Option<bool> failSpm = new("--fail-spm") { Description = "strike the first domain's SPM with a failure in each step" };
    static readonly Option<int?> patience = new("--patience") { Description = "seconds that the pool has to recover; default 180" };
    static readonly Option<bool> keep = new("--keep") { Description = "keep the logs and the storage even if no fault is found" };

    public static string Executable => Path.Combine(AppContext.BaseDirectory, "Walk");

    public static int Run(string[] arguments)
    {
        var command = new RootCommand("Run random operations and failures on three hosts, and check the pool after each step.")
        {
            seed, minutes, steps, program, replay, only, without, takeover, spare, messages, latency, site, layout, failSpm, patience, keep,
        };
        command.Validators.Add(result =>
        {
            if (Says(result.GetResult(layout), "nfs") && Says(result.GetResult(spare), "block"))
            {
                result.AddError("With --layout nfs, the second domain is a directory.");
            }
            if (result.GetResult(latency)?.Tokens is [{ Value: ['-', ..] }])
            {
                result.AddError("--latency must not be negative.");
            }
            Option[] randomOnly = [minutes, steps, replay, only, without, takeover, spare, messages, layout, failSpm];
            if (result.GetResult(site) is { Implicit: false } && randomOnly.Any(one => result.GetResult(one) is { Implicit: false }))
            {
                result.AddError("--site has its own pool and steps, which no option selects.");
            }
        });
        command.SetAction(parsed => Environment.GetEnvironmentVariable(DirectoryVariable) is { } directory
            ? Walk(parsed, directory) : RunIsolated(arguments, PlatformOf(parsed), parsed.GetValue(keep)));
        var parsed = command.Parse(arguments);
        var exitCode = parsed.Invoke();
        return parsed.Errors.Count > 0 ? 2 : exitCode;
    }

    static Option<string[]> Names(string name, string description) =>
        new Option<string[]>(name) { Description = description, AllowMultipleArgumentsPerToken = true, HelpName = "NAME" }
            .AcceptOnlyFromAmong([.. Generator.Names]);

    static Option<string> Choice(string name, string description, params string[] values) =>
        new Option<string>(name) { Description = $"{description}; by default the seed selects it" }.AcceptOnlyFromAmong(values);

    static bool Says(OptionResult? option, string value) => option?.Tokens.Any(token => token.Value == value) == true;

    static Platform PlatformOf(ParseResult parsed) =>
        parsed.GetValue(layout)!.Aggregate(Platform.Plain, (all, name) => all | Enum.Parse<Platform>(name, ignoreCase: true));

    /// <summary>No process, mount or network link outlives the namespaces, however the walk ends.</summary>
    static int RunIsolated(string[] arguments, Platform platform, bool keepsFiles)
    {
        if (Prerequisites.Missing(platform) is { } missing)
        {
            Console.Error.WriteLine($"spm: the walk needs {missing}.");
            return 2;
        }
        var directory = Directory.CreateTempSubdirectory("walk-").FullName;
        Environment.SetEnvironmentVariable(DirectoryVariable, directory);
        string[] kernel = UserModeLinux.IsNeededBy(platform) ? [UserModeLinux.Script("boot.sh"), directory] : [];
        // The shell is the namespace's init process, which reaps orphans.
        using var walk = Process.Start("setpriv",
        [
            "--pdeathsig", "KILL", "unshare", "--mount", "--net", "--pid", "--kill-child", "--mount-proc",
            "env", "--default-signal", "sh", "-c", "\"$@\"; exit $?", "init", .. kernel, Executable, "walk", .. arguments,
        ]);
        walk.WaitForExit();
        if (walk.ExitCode != 1 && !keepsFiles)
        {
            Directory.Delete(directory, recursive: true);
        }
        return walk.ExitCode;
    }

    static int Walk(ParseResult parsed, string directory)
    {
        var tested = parsed.GetValue(program)?.FullName ?? Path.Combine(AppContext.BaseDirectory, "spm");
        List<Step>? recorded;
        try
        {
            recorded = parsed.GetValue(replay) is { } file ? Step.Parse(File.ReadLines(file.FullName)) : null;
        }
        catch (FormatException invalid)
        {
            Console.Error.WriteLine($"spm: {invalid.Message}");
            return 2;
        }
        Environment.CurrentDirectory = directory;
        if (parsed.GetValue(site))
        {
            return WalkSite(parsed, tested, directory);
        }
        var selection = new Selection(parsed.GetValue(only)!, parsed.GetValue(without)!, parsed.GetValue(spare),
            parsed.GetValue(takeover), parsed.GetValue(messages), parsed.GetValue(failSpm), PlatformOf(parsed), parsed.GetValue(latency));
        var generator = new Generator(parsed.GetValue(seed), selection, tested);
        var pool = new Pool(tested, generator.Layout);
        var count = parsed.GetValue(steps) ?? recorded?.Count;
        var limit = parsed.GetValue(minutes) ?? (count is null ? 5 : double.MaxValue);
        Console.WriteLine($"seed {parsed.GetValue(seed)} in {directory}: {generator}");
        var walker = new Walker(pool, parsed.GetValue(patience) is { } seconds ? TimeSpan.FromSeconds(seconds) : pool.HangLimit);
        var plan = Within(limit, (recorded ?? generator.Steps(pool)).Take(count ?? int.MaxValue));
        if (walker.Run(plan) is not { } fault)
        {
            return 0;
        }
        Console.WriteLine($"FAULT: {fault}\nAll commands are in {directory}/commands.log, next to the nodes' logs. To replay the steps:");
        Option[] repeated = [only, without, takeover, spare, messages, latency, layout, failSpm];
        Console.WriteLine($"./spm walk --seed {parsed.GetValue(seed)} --replay {directory}/steps --program {tested}"
            + string.Concat(repeated.Select(option => Given(parsed, option))));
        return 1;
    }

    /// <summary>The time counts from the first step, because a slow machine could spend all of it on creating the pool.</summary>
    static IEnumerable<Step> Within(double limitMinutes, IEnumerable<Step> plan)
    {
        var walking = Stopwatch.StartNew();
        foreach (var step in plan.TakeWhile(_ => walking.Elapsed.TotalMinutes < limitMinutes))
        {
            yield return step;
        }
    }

    static int WalkSite(ParseResult parsed, string tested, string directory)
    {
        var pool = new Pool(tested, Site.Layout with { LatencyMilliseconds = parsed.GetValue(latency) ?? Site.Layout.LatencyMilliseconds });
        Console.WriteLine($"seed {parsed.GetValue(seed)} in {directory}: {pool.Layout}");
        var walker = new Walker(pool, parsed.GetValue(patience) is { } seconds ? TimeSpan.FromSeconds(seconds) : pool.HangLimit);
        if (walker.Run(Site.Steps(pool, parsed.GetValue(seed))) is not { } fault)
        {
            return 0;
        }
        Console.WriteLine($"FAULT: {fault}\nAll commands are in {directory}/commands.log, next to the nodes' logs.");
        return 1;
    }

    /// <summary>An option as it was typed, or nothing.</summary>
    static string Given(ParseResult parsed, Option option) => parsed.GetResult(option) is { Implicit: false } result
        ? $" {option.Name}{string.Concat(result.Tokens.Select(token => $" {token.Value}"))}" : "";
}
