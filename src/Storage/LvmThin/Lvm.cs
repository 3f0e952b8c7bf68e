namespace OvirtSpm.Storage.LvmThin;

/// <summary>lvm2's own commands: they change the group and the kernel's pool together, and the host's administrator uses them, too.</summary>
/// <remarks>One at a time: lvm2 would let them wait for each other anyway, in no order.</remarks>
sealed class Lvm
{
    const string Package = "lvm2";

    readonly SemaphoreSlim alone = new(1);

    /// <exception cref="Refusal">lvm2 says why it did not do it.</exception>
    public async Task RunAsync(string what, string command, params IEnumerable<string> arguments)
    {
        if (await TryAsync(command, arguments) is { } complaint)
        {
            throw Refused(what, complaint);
        }
    }

    /// <returns>What lvm2 complains of; null: it was done.</returns>
    public async Task<string?> TryAsync(string command, params IEnumerable<string> arguments)
    {
        await alone.WaitAsync();
        try
        {
            var (code, _, complaint) = await HostTool.AskAsync(Package, command, ["-q", "-y", .. arguments]);
            return code == 0 ? null : complaint.Trim().ReplaceLineEndings(" ");
        }
        finally
        {
            alone.Release();
        }
    }

    /// <summary>One field of <c>lvs</c>, <c>vgs</c> or <c>pvs</c>, a line for each that it reports.</summary>
    public static async Task<string[]> ReportAsync(string command, string field, params string[] arguments) =>
        (await HostTool.RunAsync(Package, command, ["--noheadings", "-o", field, .. arguments])).Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    public static Refusal Refused(string what, string complaint) =>
        complaint.Contains("nsufficient free space", StringComparison.Ordinal) || complaint.Contains("nsufficient suitable", StringComparison.Ordinal) || complaint.Contains("ree extents", StringComparison.Ordinal)
            ? Refusal.NoSpace($"{what}: {complaint} Delete volumes, or add a device with 'vgextend'.")
            : Refusal.Conflict($"{what}: lvm2 failed: {complaint}");

    public static IEnumerable<string> Add(IEnumerable<string> tags) => tags.SelectMany(tag => (string[])["--addtag", tag]);

    public static IEnumerable<string> Remove(IEnumerable<string> tags) => tags.SelectMany(tag => (string[])["--deltag", tag]);
}
