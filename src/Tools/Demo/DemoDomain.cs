namespace OvirtSpm.Tools.Demo;

/// <summary>Creates the demo's storage domain with <c>spm domain create</c>.</summary>
sealed class DemoDomain(DemoOptions options, IDemoView view, RunDirectory run, ChildProcesses children)
{
    static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    /// <param name="lunBytes">The size of the sparse file that serves as the LUN, unless the user has given one.</param>
    /// <param name="lunSettings">The options of a domain on a LUN.</param>
    /// <returns>The domain's location.</returns>
    public async Task<string> CreateAsync(long lunBytes, string[] lunSettings, CancellationToken stop)
    {
        if (options.OnFiles)
        {
            return await CreateDirectoryAsync(stop);
        }
        var lun = options.Lun is { } chosen ? Path.GetFullPath(chosen) : Path.Combine(run.Data, "lun");
        if (options.Lun is null)
        {
            await using var file = new FileStream(lun, FileMode.CreateNew, FileAccess.Write);
            file.SetLength(lunBytes);
        }
        // 'spm domain create' refuses a device that is not empty, and reports what it found.
        var created = await children.RunAsync(NodeProcess.ProgramPath, ["domain", "create", "--lun", lun, .. lunSettings], Timeout, stop);
        if (created.ExitCode != 0)
        {
            throw Refusal.Conflict($"{created.Message} The demo requires an empty LUN and never wipes one.");
        }
        view.Report($"created a storage domain on {lun}");
        return lun;
    }

    async Task<string> CreateDirectoryAsync(CancellationToken stop)
    {
        var parent = options.Lun is { } chosen ? Path.GetFullPath(chosen) : Path.Combine(run.Data, "share");
        var domain = Guid.NewGuid();
        Directory.CreateDirectory(parent);
        string[] command = ["domain", "create", "--kind", "file", "--domain", parent, "--uuid", $"{domain}", "--io-timeout", "1"];
        var created = await children.RunAsync(NodeProcess.ProgramPath, command, Timeout, stop);
        if (created.ExitCode != 0)
        {
            throw Refusal.Conflict(created.Message);
        }
        view.Report($"created a storage domain in {parent}");
        return Path.Combine(parent, $"{domain}");
    }
}
