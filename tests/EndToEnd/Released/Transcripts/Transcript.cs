namespace OvirtSpm.EndToEnd.Released.Transcripts;

/// <summary>A file of shell lines, with what the last release answered.</summary>
sealed class Transcript(string name)
{
    readonly Dictionary<string, Answer> recording =
        File.ReadLines(PathOf($"{name}.jsonl")).Select(Answer.Parse).ToDictionary(one => one.Line);

    public string LinesFile => PathOf($"{name}.txt");

    public IEnumerable<string> Lines => File.ReadLines(LinesFile).Where(line => !line.StartsWith('#'));

    public IEnumerable<string> RecordedLines => recording.Keys;

    public static string PathOf(string file) => Clone.At($"tests/Shared/Fixtures/released/transcript/{file}");

    public List<Difference> Compare(IEnumerable<Answer> answers) =>
    [
        .. answers.Where(now => recording.ContainsKey(now.Line))
            .SelectMany(now => Describe(recording[now.Line], now).Select(what => new Difference(now.Line, what))),
    ];

    static IEnumerable<string> Describe(Answer then, Answer now)
    {
        if (then.ExitCode != now.ExitCode)
        {
            return [$"exit code {now.ExitCode} instead of {then.ExitCode}"];
        }
        return AnswerFacts.Of(then).Except(AnswerFacts.Of(now)).Select(fact => $"lost {fact}");
    }
}
