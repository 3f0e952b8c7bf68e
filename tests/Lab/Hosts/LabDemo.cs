using OvirtSpm.Lab.Boot;

namespace OvirtSpm.Lab.Hosts;

/// <summary><c>spm demo</c> in a virtual host, whose kernel has what this machine's lacks.</summary>
internal static class LabDemo
{
    /// <summary>Options follow.</summary>
    public const string Command = "unshare -m sh /run/demo.sh";

    public static readonly TimeSpan Patience = TimeSpan.FromHours(1);

    public static async Task<LabHost> BootAsync(LabRun run)
    {
        var host = await run.BootAsync(1, run.CreateLun("disk", 8L << 30));
        await host.DoAsync($"""
            {LabKernel.Load(LabKernel.Files)}
            mkfs.ext4 -q /dev/sda && mkdir /run/demo /run/demo-tmp && mount /dev/sda /run/demo
            # A /tmp of its own: there this run's directory would look like that of a demo that is dead.
            printf '%s\n' 'mount --bind /run/demo-tmp /tmp && TMPDIR=/run/demo exec {LabNode.Program} demo "$@"' >/run/demo.sh
            """);
        return host;
    }

    /// <returns>The demo's exit code.</returns>
    public static async Task<int> ShowAsync(string[] options)
    {
        if (options.Any(option => option.StartsWith("--keep", StringComparison.Ordinal)))
        {
            await Console.Error.WriteLineAsync("spm: nothing can be kept of a virtual host: leave --keep out.");
            return 2;
        }
        await using var run = LabRun.Create();
        var host = await BootAsync(run);
        await using var said = new FileStream(Path.Combine(host.Share, "said"), FileMode.CreateNew, FileAccess.ReadWrite, FileShare.ReadWrite);
        await using var terminal = Console.OpenStandardError();
        var words = options.Select(option => $"'{option.Replace("'", @"'\''", StringComparison.Ordinal)}'");
        var showing = host.RunAsync($"{Command} {string.Join(' ', words)} 2>>{said.Name}", Patience);
        for (var hasEnded = false; !hasEnded;)
        {
            hasEnded = await Task.WhenAny(showing, Task.Delay(500)) == showing;
            await said.CopyToAsync(terminal);
        }
        var shown = await showing;
        Console.Write(shown.Output);
        return shown.ExitCode;
    }
}
