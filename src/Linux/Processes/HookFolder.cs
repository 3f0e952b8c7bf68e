using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Linux.Processes;

/// <summary>Runs the executables in the <c>before</c>, <c>after</c> and <c>health</c> directories as hooks, in name order.</summary>
/// <param name="warn">Receives the failures of <c>after</c> hooks.</param>
/// <param name="folder">The parent of these directories.</param>
/// <param name="owner">The only user that may have write access to the hooks, because they run with this program's privileges.</param>
sealed class HookFolder(Action<string> warn, TimeProvider clock, string folder = HookFolder.DefaultFolder, uint owner = 0) : IHooks
{
    public const string DefaultFolder = "/etc/spm/hooks.d";

    const string Unchanged = "nothing was changed, because ";

    const UnixFileMode Executable = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute, Writable = UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;

    public bool Exist => Directory.Exists(Before) || Directory.Exists(After);

    string Before => $"{folder}/before";

    string After => $"{folder}/after";

    public async Task BeforeAsync(HookedChange change, CancellationToken stop)
    {
        // Validate the "after" hooks here too, while the change can still be refused.
        var (before, _) = (Find(Before, Unchanged), Find(After, Unchanged));
        foreach (var hook in before)
        {
            if (await HookProcess.RunAsync(hook, change, clock, stop) is { } why)
            {
                throw Refusal.Conflict($"{change.Verb} was not performed, and nothing was changed: the hook {hook} {why}");
            }
        }
    }

    public async Task AfterAsync(HookedChange change)
    {
        try
        {
            foreach (var hook in Find(After, opening: ""))
            {
                if (await HookProcess.RunAsync(hook, change, clock, CancellationToken.None) is { } why)
                {
                    warn($"{change.Verb} of {change.Volume ?? change.Alias ?? "the domain"} completed, but the hook {hook} {why}");
                }
            }
        }
        catch (Refusal unfit)
        {
            warn(
                $"{change.Verb} of {change.Volume ?? change.Alias ?? "the domain"} completed, but its hooks were not run: {unfit.Message}");
        }
    }

    /// <returns>A sentence for each hook that has failed.</returns>
    public async Task<IReadOnlyList<string>> HealthAsync(string argument, (string, string?)[] variables)
    {
        List<string> failures = [];
        try
        {
            foreach (var hook in Find($"{folder}/health", "The hooks were not run: "))
            {
                if (await HookProcess.RunAsync(hook, argument, variables, clock, CancellationToken.None) is { } why)
                {
                    failures.Add($"The hook {hook} {why}");
                }
            }
        }
        catch (Refusal unfit)
        {
            failures.Add(unfit.Message);
        }
        failures.ForEach(warn);
        return failures;
    }

    /// <param name="opening">The words with which a refusal begins.</param>
    IReadOnlyList<string> Find(string place, string opening)
    {
        if (!Directory.Exists(place))
        {
            return [];
        }
        RefuseForeign(folder, opening);
        RefuseForeign(place, opening);
        // Skip editors' backup and swap files, which may be executable too.
        List<string> found =
        [
            .. Directory.EnumerateFiles(place).Where(file => Path.GetFileName(file) is var name && !name.StartsWith('.') && !name.EndsWith('~') && (ModeOf(file) & Executable) != 0)
                .Order(StringComparer.Ordinal),
        ];
        found.ForEach(hook => RefuseForeign(hook, opening));
        return found;
    }

    void RefuseForeign(string path, string opening)
    {
        if (OwnDirectory.OwnerOf(path) is var has && has != owner)
        {
            throw Refusal.Conflict($"{opening}hooks run with this program's privileges and {path} is owned by user "
                + $"{has}: 'chown {(owner == 0 ? "root" : owner)} {Shell.Word(path)}', or remove it.");
        }
        if ((ModeOf(path) & Writable) != 0)
        {
            throw Refusal.Conflict($"{opening}hooks run with this program's privileges and {path} is writable by "
                + $"others: 'chmod go-w {Shell.Word(path)}', or remove it.");
        }
    }

    static UnixFileMode ModeOf(string path)
    {
        try
        {
            return File.GetUnixFileMode(path);
        }
        catch (IOException)
        {
            // A dangling symbolic link.
            return UnixFileMode.None;
        }
    }
}
