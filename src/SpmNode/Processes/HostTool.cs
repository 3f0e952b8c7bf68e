using System.ComponentModel;
using System.Diagnostics;
using OvirtSpm.Contracts;

namespace OvirtSpm.SpmNode.Processes;

/// <summary>Programs of the host that change its disks. They are brought to their end, whatever becomes of this one.</summary>
static class HostTool
{
    /// <param name="package">Which brings the program, for people.</param>
    /// <returns>What it printed.</returns>
    /// <exception cref="Refusal">It is missing, or says why it did not do it.</exception>
    public static async Task<string> RunAsync(string package, string program, params IEnumerable<string> arguments)
    {
        var (code, output, complaint) = await AskAsync(package, program, arguments);
        return code == 0 ? output : throw Refusal.Conflict($"{program} refused: {complaint.Trim().ReplaceLineEndings(" ")}");
    }

    /// <summary>For whoever judges the exit code itself.</summary>
    public static async Task<(int ExitCode, string Output, string Complaint)> AskAsync(string package, string program, params IEnumerable<string> arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true, RedirectStandardInput = true };
        // Its words are read here, and sbin is not on everybody's path.
        start.Environment["LC_ALL"] = "C";
        // lvm2 would complain of what this process has open, before it says why it refuses.
        start.Environment["LVM_SUPPRESS_FD_WARNINGS"] = "1";
        start.Environment["PATH"] = $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin:/sbin";
        start.FileName = start.Environment["PATH"]!.Split(':').Select(folder => Path.Combine(folder, program)).FirstOrDefault(File.Exists) ?? program;
        try
        {
            using var process = Process.Start(start)!;
            process.StandardInput.Close();
            var complaint = process.StandardError.ReadToEndAsync();
            var output = await process.StandardOutput.ReadToEndAsync();
            await process.WaitForExitAsync();
            return (process.ExitCode, output, await complaint);
        }
        catch (Win32Exception)
        {
            throw Refusal.Unavailable($"{program} is not installed; install the package {package}.");
        }
    }
}
