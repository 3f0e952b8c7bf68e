namespace OvirtSpm.Interop.Released.Transcripts;

/// <summary>A file of shell lines, with what each release answered.</summary>
sealed class Transcript(string name)
{
    readonly Dictionary<string, Dictionary<string, Answer>> recordings = Directory.GetFiles(PathOf(""), $"{name}.*.jsonl").ToDictionary(
        path => Path.GetFileNameWithoutExtension(path)[(name.Length + 1)..],
        path => File.ReadLines(path).Select(Answer.Parse).ToDictionary(answer => answer.Line));

    public string LinesFile => PathOf($"{name}.txt");

    public IEnumerable<string> Lines => File.ReadLines(LinesFile).Where(line => !line.StartsWith('#'));

    public IEnumerable<string> RecordedLines => recordings.Values.SelectMany(recording => recording.Keys).Distinct();

    public static string PathOf(string file) => Clone.At($"tests/Shared/Fixtures/released/transcript/{file}");

    public IEnumerable<Answer> AnswersOf(string release) => recordings[release].Values;

    public List<Difference> Compare(IEnumerable<Answer> answers) => [.. answers.SelectMany(Compare)];

    IEnumerable<Difference> Compare(Answer now)
    {
        var released = recordings.Where(one => one.Value.ContainsKey(now.Line)).ToDictionary(one => one.Key, one => one.Value[now.Line]);
        var isAcceptedAgain = now.ExitCode == 0 && released.Values.Any(then => then.ExitCode == 0);
        return released.Where(then => then.Value.ExitCode == 0 || !isAcceptedAgain)
            .SelectMany(then => Describe(then.Value, now).Select(what => new Difference(then.Key, now.Line, what)));
    }

    static IEnumerable<string> Describe(Answer then, Answer now)
    {
        if (then.ExitCode != now.ExitCode)
        {
            return [$"exit code {now.ExitCode} instead of {then.ExitCode}"];
        }
        return AnswerFacts.Of(then).Except(AnswerFacts.Of(now)).Select(fact => $"lost {fact}");
    }
}
