using System.Collections.Concurrent;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace OvirtSpm.Terminal;

/// <summary>Shows a progress bar during a long operation if stderr is a terminal. Whatever is printed meanwhile appears above it.</summary>
static class TerminalProgress
{
    static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    public static async Task<T> RunAsync<T>(string what, bool quiet, Func<IProgress<double>, Task<T>> act)
    {
        var tracker = new Tracker(quiet ? _ => { } : why => Console.Error.WriteLine($"spm: {PlainText.Indented(why)}"));
        if (quiet || Console.IsErrorRedirected || PlainConsole.HeldText is not null)
        {
            return await act(tracker);
        }
        var console = PlainConsole.Terminal(onError: true);
        var held = PlainConsole.HeldText = new ConcurrentQueue<string>();
        try
        {
            // Clear the bar at the end; the command prints the result.
            var progress = console.Progress().AutoClear(true)
                .Columns(new TaskDescriptionColumn(), new ProgressBarColumn(), new PercentageColumn(), new RemainingTimeColumn());
            return await progress.StartAsync(async bars =>
            {
                var bar = bars.AddTask(Markup.Escape(what), maxValue: 1);
                // The operation may block on a question, which this loop has to print.
                var running = Task.Run(() => act(tracker));
                while (!running.IsCompleted)
                {
                    await Task.WhenAny(running, Task.Delay(Interval));
                    bar.Value = tracker.Done;
                    if (Take(held) is { Length: > 0 } text)
                    {
                        console.Write(new Lines(text));
                    }
                }
                return await running;
            });
        }
        finally
        {
            PlainConsole.HeldText = null;
            await Console.Error.WriteAsync(Take(held));
        }
    }

    static string Take(ConcurrentQueue<string> held)
    {
        var text = "";
        while (held.TryDequeue(out var next))
        {
            text += next;
        }
        return text;
    }

    /// <summary>Text that the terminal wraps by itself, so that a command in it can be copied.</summary>
    sealed class Lines(string text) : Renderable
    {
        const string EraseBelow = "\e[0J";

        protected override IEnumerable<Segment> Render(RenderOptions options, int maxWidth) =>
            [Segment.Control($"{(options.Ansi ? EraseBelow : "")}{text.TrimEnd('\n')}"), Segment.LineBreak];
    }

    sealed class Tracker(Action<string> report) : IWaitProgress
    {
        double done;

        public double Done => Volatile.Read(ref done);

        public void ReportWait(string why) => report(why);

        public void Report(double value) => Volatile.Write(ref done, value);
    }
}
