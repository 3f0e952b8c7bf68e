using System.Text.RegularExpressions;

namespace OvirtSpm.Walk.Checks;

/// <summary>No process logs a defect.</summary>
sealed partial class LogCheck
{
    readonly Dictionary<string, StreamReader> logs = [];

    [GeneratedRegex(@"^.*(failed unexpectedly|a bug in this program|Unhandled exception).*(\n.*){0,8}", RegexOptions.Multiline)]
    public static partial Regex Defect();

    public void Run()
    {
        foreach (var path in Directory.Exists("logs") ? Directory.GetFiles("logs", "*.log") : [])
        {
            var log = logs[path] = logs.GetValueOrDefault(path) ?? new StreamReader(path);
            var defect = Defect().Match(log.ReadToEnd());
            Fault.Unless(!defect.Success, $"{path} reports a defect: {defect.Value}");
        }
    }
}
