using Spectre.Console;

namespace OvirtSpm.Terminal;

/// <summary>Shows a progress bar during a long operation if stderr is a terminal.</summary>
static class TerminalProgress
{
    static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    public static async Task<T> RunAsync<T>(string what, bool quiet, Func<IProgress<double>, Task<T>> act)
    {
        if (quiet || Console.IsErrorRedirected)
        {
            return await act(new Tracker(quiet ? _ => { } : why => Console.Error.WriteLine($"spm: {PlainText.Indented(why)}")));
        }
        var console = PlainConsole.Terminal(onError: true);
        var tracker = new Tracker(why => console.MarkupLineInterpolated($"spm: {PlainText.Line(why)}"));
        // Clear the bar at the end; the command prints the result.
        return await console.Progress().AutoClear(true).Columns(new TaskDescriptionColumn(), new ProgressBarColumn(), new PercentageColumn(), new RemainingTimeColumn())
            .StartAsync(async bars =>
            {
                var bar = bars.AddTask(Markup.Escape(what), maxValue: 1);
                var running = act(tracker);
                while (!running.IsCompleted)
                {
                    await Task.WhenAny(running, Task.Delay(Interval));
                    bar.Value = tracker.Done;
                }
                return await running;
            });
    }

    sealed class Tracker(Action<string> report) : IWaitProgress
    {
        double done;

        public double Done => Volatile.Read(ref done);

        public void ReportWait(string why) => report(why);

        public void Report(double value) => Volatile.Write(ref done, value);
    }
}
