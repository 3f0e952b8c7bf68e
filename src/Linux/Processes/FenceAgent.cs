using System.Text;
using System.Text.RegularExpressions;

namespace OvirtSpm.Linux.Processes;

/// <summary>Runs one power agent of fence-agents. Its file has <c>name=value</c> lines, which go to standard input.</summary>
/// <param name="owner">
/// The user that must own the file and have sole access to it, because it holds passwords and names a program to run.
/// </param>
sealed partial class FenceAgent(string file, string host, TimeProvider clock, uint owner)
{
    const int StatusOff = 2, MostCharacters = 1 << 16;

    public string FilePath => file;

    /// <summary>Whether the file applies to several hosts, so that the node adds <c>port=HOST</c>.</summary>
    public bool IsDefault { get; init; }

    /// <summary>Whether the agent belongs to a further level. Its messages then name its file.</summary>
    public bool IsFurther { get; init; }

    string Origin => IsFurther ? $", from {file}" : "";

    /// <exception cref="Refusal">The agent failed, or its file cannot be used.</exception>
    public async Task<bool> IsOnAsync() => (await RunAsync("status", 0, StatusOff)).ExitCode == 0;

    /// <inheritdoc cref="IsOnAsync"/>
    public Task SwitchAsync(bool on) => RunAsync(on ? "on" : "off", 0);

    /// <summary>
    /// R39, H2: rejects fabric agents. A host behind a closed switch port keeps running, and would write again after <c>on</c>.
    /// </summary>
    /// <remarks>
    /// A fabric agent's metadata declares that <c>on</c> runs automatically when a host joins. A script without metadata is accepted.
    /// </remarks>
    /// <exception cref="Refusal">The agent fences storage access instead of power, or cannot be run.</exception>
    public async Task RequirePowerAgentAsync()
    {
        if (AutomaticUnfencing().IsMatch((await RunAsync("metadata")).Output))
        {
            throw Refusal.Unsupported($"the fence agent of '{host}' cuts the host's access to the storage instead of its power, so its "
                + $"guests would keep running. Name a power agent, such as fence_ipmilan, in {file}.");
        }
    }

    /// <summary>H2: whether the agent is <c>fence_sbd</c>, and the site has not declared that its hosts always run SBD.</summary>
    /// <exception cref="Refusal">The file cannot be used.</exception>
    public bool IsUntrustedSbd()
    {
        var (agent, options) = Read(file);
        return Path.GetFileName(agent) == "fence_sbd"
            && !options.Exists(one => one.Name == "sbd" && one.Value.Equals("trusted", StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>R59: false for the agents whose "off" only says that a cluster has given the host up.</summary>
    /// <exception cref="Refusal">The file cannot be used.</exception>
    public bool ReportsPower() => Path.GetFileName(Read(file).Agent) is not ("fence_sbd" or "fence_pacemaker");

    /// <summary>The agent and its options, in a form that is equal for two files that say the same.</summary>
    /// <exception cref="Refusal">The file cannot be used.</exception>
    public string ReadSettings()
    {
        var (agent, options) = Read(file);
        return string.Join('\n', options.Select(one => $"{one.Name}={one.Value}").Order(StringComparer.Ordinal).Prepend(agent));
    }

    /// <exception cref="Refusal">The file cannot be used, or its agent is not installed.</exception>
    public void RequireUsable() => Prepare();

    (string Agent, string Program, List<(string Name, string Value)> Options) Prepare()
    {
        var (agent, options) = Read(file);
        if (IsDefault)
        {
            options.Add(!options.Exists(one => one.Name is "port" or "plug") && !host.Any(char.IsControl) ? ("port", host)
                : throw Refusal.Invalid($"{file} applies to several hosts, so the node sets the port itself. Remove that line."));
        }
        var program = Path.IsPathRooted(agent) ? agent : ProcessRunner.Find(agent, "/usr/sbin");
        if (!File.Exists(program))
        {
            throw Refusal.Unavailable($"{agent}, the fence agent of '{host}', is not installed; install the package fence-agents.");
        }
        return (agent, program, options);
    }

    /// <param name="expected">The exit codes that are accepted; any, if there are none.</param>
    async Task<(int ExitCode, string Output)> RunAsync(string action, params int[] expected)
    {
        var (agent, program, options) = Prepare();
        var what = $"{agent} (action '{action}' for host '{host}'{Origin})";
        using var process = ProcessRunner.Start([program], why => $"{what} cannot be started: {why}", "/", keepInputOpen: true);
        var errors = new CapturedOutput(process.StandardError, MostCharacters);
        var output = new CapturedOutput(process.StandardOutput, MostCharacters);
        _ = FeedAsync(process.StandardInput, string.Concat(options.Select(one => $"{one.Name}={one.Value}\n")) + $"action={action}\n");
        using var limit = new CancellationTokenSource(FenceAgents.Limit, clock);
        if (!await process.WaitOrKillAsync(CancellationToken.None, limit.Token, () => process.Kill(entireProcessTree: true)))
        {
            throw Refusal.Unavailable($"{what} did not finish within {FenceAgents.Limit.TotalSeconds:0} s and was killed.");
        }
        if (expected is [] || expected.Contains(process.ExitCode))
        {
            return (process.ExitCode, await output.AllAsync(clock, TimeSpan.FromSeconds(5)));
        }
        // Agents echo options that they do not know, so a misspelled name must not expose its value either.
        var redacted = options.Where(one => one.Value.Length > 0 && !Harmless().IsMatch(one.Name))
            .OrderByDescending(one => one.Value.Length)
            .Aggregate(await errors.AllAsync(clock, TimeSpan.FromSeconds(1)), (text, one) =>
                text.Replace(one.Value, "***", StringComparison.Ordinal));
        var lines = redacted.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        // The agents' library may print Python's warnings around the errors that it logs.
        var logged = lines.Where(line => line.Contains(" ERROR: ", StringComparison.Ordinal)).ToArray();
        var last = (logged is [] ? lines : logged).TakeLast(2);
        throw Refusal.Unavailable($"{what} exited with {process.ExitCode}: {string.Join(' ', last.DefaultIfEmpty("no reason given"))}"
            + string.Concat(options.Where(one => InlineComment().IsMatch(one.Value)).Select(one =>
                $". The value of '{one.Name}' includes the text after '#'; a comment needs a line of its own")));
    }

    static async Task FeedAsync(StreamWriter input, string text)
    {
        try
        {
            await using var closed = input;
            await input.WriteAsync(text);
        }
        catch (IOException)
        {
            // The agent exited without reading its input; the caller checks its exit code.
        }
    }

    (string Agent, List<(string Name, string Value)> Options) Read(string path)
    {
        List<(string Name, string Value)> options = [];
        foreach (var (index, line) in ReadPrivate(path).Select(line => line.Trim()).Index())
        {
            if (line.Length > 0 && !line.StartsWith('#'))
            {
                options.Add(line.Split('=', 2, StringSplitOptions.TrimEntries) is [{ Length: > 0 } name, var value]
                    ? (name.ToLowerInvariant(), value) : throw Refusal.Invalid($"line {index + 1} of {path} is not name=value."));
            }
        }
        if (options.Exists(one => one.Name is "action" or "option"))
        {
            throw Refusal.Invalid($"{path} sets an action, which the node chooses itself. Remove that line.");
        }
        return options.FindAll(one => one.Name == "agent") is [{ Value.Length: > 0 } agent]
            ? (InlineComment().Replace(agent.Value, "").Trim('"', '\''), options.FindAll(one => one.Name != "agent"))
            : throw Refusal.Invalid($"{path} must name exactly one agent, as in 'agent=fence_ipmilan'.");
    }

    string[] ReadPrivate(string path)
    {
        try
        {
            const UnixFileMode Others = UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.OtherRead | UnixFileMode.OtherWrite;
            return OwnDirectory.OwnerOf(path) != owner || (File.GetUnixFileMode(path) & Others) != 0
                ? throw Refusal.Conflict($"{path} holds a password and names a program that the node runs, so only the node's user may "
                    + $"have access to it: 'chown {(owner == 0 ? "root" : owner)} {Shell.Word(path)}; chmod 600 {Shell.Word(path)}'.")
                : new FileInfo(path).Length > MostCharacters ? throw Refusal.Invalid($"{path} is too large for a fence agent's options.")
                : File.ReadAllLines(path, new UTF8Encoding(false, throwOnInvalidBytes: true));
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or DecoderFallbackException)
        {
            throw Refusal.Unavailable(
                $"{path} cannot be read: {(failed is DecoderFallbackException ? "it is not UTF-8" : failed.Message)}");
        }
    }

    [GeneratedRegex("^(ip|ipaddr|ipport|port|plug|lanplus|cipher|delay|verbose|ssl.*|.*_timeout|.*_wait|retry_on)$")]
    private static partial Regex Harmless();

    [GeneratedRegex("""<action(?=[^>]*\sname\s*=\s*["']on["'])[^>]*\s(automatic|on_target)\s*=\s*["'](1|true)["']""")]
    private static partial Regex AutomaticUnfencing();

    [GeneratedRegex(@"\s+#.*")]
    private static partial Regex InlineComment();
}
