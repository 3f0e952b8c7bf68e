using OvirtSpm.Coordination;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>
/// Runs lvm2's commands, which keep the metadata and the kernel's pool consistent, and coordinate with an administrator's commands.
/// </summary>
/// <remarks>Changes run one at a time. lvm2 would serialize them anyway, but in no particular order.</remarks>
sealed class Lvm
{
    const string Package = "lvm2";

    readonly SemaphoreSlim gate = new(1);

    /// <exception cref="Refusal">The command failed; the message includes lvm2's error.</exception>
    public async Task RunAsync(string what, string command, params IEnumerable<string> arguments)
    {
        if (await TryAsync(command, arguments) is { } complaint)
        {
            throw Refused(what, complaint);
        }
    }

    /// <returns>lvm2's error output; null on success.</returns>
    public async Task<string?> TryAsync(string command, params IEnumerable<string> arguments)
    {
        using var turn = await gate.EnterAsync();
        var (code, _, complaint) = await HostTool.CaptureAsync(Package, command, ["-q", "-y", .. arguments]);
        return code == 0 ? null : complaint.Trim().ReplaceLineEndings(" ");
    }

    /// <summary>Returns one field from <c>lvs</c>, <c>vgs</c> or <c>pvs</c>, with one value per reported object.</summary>
    public static async Task<string[]> ReportAsync(string command, string field, params string[] arguments) =>
        (await HostTool.RunAsync(Package, command, ["--noheadings", "-o", field, .. arguments])).Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    public static Refusal Refused(string what, string complaint) =>
        complaint.Contains("nsufficient free space", StringComparison.Ordinal) || complaint.Contains("nsufficient suitable", StringComparison.Ordinal) || complaint.Contains("ree extents", StringComparison.Ordinal)
            ? Refusal.NoSpace($"{what}: {complaint} Delete volumes, or add a device with 'vgextend'.")
            : Refusal.Conflict($"{what}: lvm2 failed: {complaint}");

    public static IEnumerable<string> Add(IEnumerable<string> tags) => tags.SelectMany(tag => (string[])["--addtag", tag]);

    public static IEnumerable<string> Remove(IEnumerable<string> tags) => tags.SelectMany(tag => (string[])["--deltag", tag]);
}
