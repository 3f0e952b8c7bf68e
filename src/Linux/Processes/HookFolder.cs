using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Linux.Processes;

/// <summary>Hooks as files: the executables in <c>before</c> and <c>after</c>, in the order of their names.</summary>
/// <param name="warn">Told of those that failed after a change.</param>
/// <param name="folder">Has the two.</param>
/// <param name="owner">Nobody else may be able to write what is run here: it has this program's rights.</param>
sealed class HookFolder(Action<string> warn, TimeProvider clock, string folder = HookFolder.Usual, uint owner = 0) : IHooks
{
    public const string Usual = "/etc/spm/hooks.d";

    const UnixFileMode Executable = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute, Writable = UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;

    public bool Exist => Directory.Exists(Before) || Directory.Exists(After);

    string Before => $"{folder}/before";

    string After => $"{folder}/after";

    public async Task BeforeAsync(HookedChange change, CancellationToken stop)
    {
        // Both now: one that may not run afterwards would be missed only when the change is done.
        var (before, _) = (Find(Before), Find(After));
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
            foreach (var hook in Find(After))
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

    IReadOnlyList<string> Find(string place)
    {
        if (!Directory.Exists(place))
        {
            return [];
        }
        RefuseForeign(folder);
        RefuseForeign(place);
        // An editor leaves its backup beside the file, with the same rights.
        List<string> found =
        [
            .. Directory.EnumerateFiles(place).Where(file => Path.GetFileName(file) is var name && !name.StartsWith('.') && !name.EndsWith('~') && (ModeOf(file) & Executable) != 0)
                .Order(StringComparer.Ordinal),
        ];
        found.ForEach(RefuseForeign);
        return found;
    }

    void RefuseForeign(string path)
    {
        if (OwnDirectory.OwnerOf(path) is var has && has != owner)
        {
            throw Refusal.Conflict($"nothing was changed, because hooks run with this program's privileges and {path} is owned by user "
                + $"{has}: 'chown {(owner == 0 ? "root" : owner)} {path}', or remove it.");
        }
        if ((ModeOf(path) & Writable) != 0)
        {
            throw Refusal.Conflict($"nothing was changed, because hooks run with this program's privileges and {path} is writable by "
                + $"others: 'chmod go-w {path}', or remove it.");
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
            // A link that leads nowhere.
            return UnixFileMode.None;
        }
    }
}
