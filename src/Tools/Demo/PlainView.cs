using System.Diagnostics;

namespace OvirtSpm.Tools.Demo;

/// <summary>Shows the events of the run as plain lines on stderr, for logs, pipes and <c>--json</c>.</summary>
sealed class PlainView : IDemoView
{
    readonly long began = Stopwatch.GetTimestamp();

    public void Report(string what) => Console.Error.WriteLine($"[{Stopwatch.GetElapsedTime(began).TotalSeconds,5:0.0} s] {what}");

    public Task<T> ShowAsync<T>(DemoBoard board, Func<Task<T>> run) => run();
}
