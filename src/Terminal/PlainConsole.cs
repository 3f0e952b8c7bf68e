using System.Collections.Concurrent;
using System.Text;
using Spectre.Console;

namespace OvirtSpm.Terminal;

/// <summary>Filters control characters out of stdout and stderr, whatever the source of the text.</summary>
static class PlainConsole
{
    static readonly TextWriter output = Console.Out, error = Console.Error;

    /// <summary>While a progress bar is shown, this takes all text for the terminal, because the bar would overwrite it.</summary>
    public static ConcurrentQueue<string>? HeldText { get; set; }

    public static void Use()
    {
        Console.SetOut(new Writer(output, mayFail: false, isTerminal: !Console.IsOutputRedirected));
        // A node must not exit because its log is on a full disk or a closed terminal.
        Console.SetError(new Writer(error, mayFail: true, isTerminal: !Console.IsErrorRedirected));
    }

    /// <summary>An unfiltered console for progress bars and live tables, which move the cursor.</summary>
    public static IAnsiConsole Terminal(bool onError) => AnsiConsole.Create(new AnsiConsoleSettings
    {
        Out = onError ? new Screen(error, !Console.IsErrorRedirected) : new Screen(output, !Console.IsOutputRedirected),
    });

    /// <param name="mayFail">Ignore write errors and discard the text.</param>
    sealed class Writer(TextWriter inner, bool mayFail, bool isTerminal) : TextWriter
    {
        public override Encoding Encoding => inner.Encoding;

        public override void Write(char value) => Write([value]);

        public override void Write(char[] buffer, int index, int count) => Write(buffer.AsSpan(index, count));

        public override void Write(ReadOnlySpan<char> buffer)
        {
            var plain = new char[buffer.Length];
            for (var at = 0; at < plain.Length; at++)
            {
                plain[at] = PlainText.Of(buffer[at]);
            }
            if (isTerminal && HeldText is { } held)
            {
                held.Enqueue(new string(plain));
                return;
            }
            try
            {
                inner.Write(plain);
            }
            catch (IOException) when (mayFail)
            {
            }
        }

        public override void Write(string? value) => Write(value.AsSpan());

        public override void WriteLine(string? value) => Write(value + inner.NewLine);

        public override void Flush() => inner.Flush();
    }

    sealed class Screen(TextWriter writer, bool isTerminal) : IAnsiConsoleOutput
    {
        public TextWriter Writer => writer;

        public bool IsTerminal => isTerminal;

        public int Width => isTerminal && Console.WindowWidth is > 0 and var width ? width : 80;

        public int Height => isTerminal && Console.WindowHeight is > 0 and var height ? height : 24;

        public void SetEncoding(Encoding encoding)
        {
        }
    }
}
