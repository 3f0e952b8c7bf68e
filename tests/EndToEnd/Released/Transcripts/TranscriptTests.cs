using System.Globalization;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Machines;

namespace OvirtSpm.EndToEnd.Released.Transcripts;

/// Scripts that were written for the last release get the same exit codes, JSON fields and rows.
public sealed class TranscriptTests
{
    static readonly string[] Names = ["daily", "recovery"];

    public static TheoryData<string> All => [.. Names];

    [Theory]
    [MemberData(nameof(All))]
    [Trait("suite", "product")]
    public async Task A_transcript_is_answered_as_the_last_release_answered_it_and_by_the_native_program_alike(string name)
    {
        var transcript = new Transcript(name);
        var answers = await RecordAsync(transcript, Environment.GetEnvironmentVariable("SPM_TRANSCRIPT_PROGRAM") ?? CliSpm.Program);
        var kept = Path.Combine(Directory.CreateDirectory(Clone.At(".build/tests")).FullName, $"{name}.jsonl");
        await File.WriteAllLinesAsync(kept, answers.Select(answer => answer.ToJson()));

        Assert.Equal(transcript.Lines, answers.Select(answer => answer.Line));
        var differences = transcript.Compare(answers);
        var accepted = AcceptedDifference.ReadAll().FindAll(entry => transcript.Lines.Contains(entry.Line));
        var breaks = differences.FindAll(difference => !accepted.Exists(entry => entry.Covers(difference)));
        Assert.True(
            breaks is [], $"These answers break scripts of the last release; {kept} has them in full.\n{string.Join('\n', breaks)}");
        Assert.All(accepted, entry => Assert.True(differences.Exists(entry.Covers), "This difference is listed, but it does not occur."));

        Assert.SkipWhen(CliSpm.Native is null, "no native spm");
        var native = await RecordAsync(transcript, CliSpm.Native!);
        Assert.Equal(transcript.Lines, native.Select(answer => answer.Line));
        // The recording decides what is compared, because two runs also differ in what a node has noticed by then.
        var ofNative = transcript.Compare(native);
        Assert.True(ofNative.SequenceEqual(differences), $"The native program differs in these answers:\n{string.Join('\n', ofNative)}");
    }

    [Theory]
    [MemberData(nameof(All))]
    public void Every_line_is_recorded_and_no_recorded_line_is_dropped(string name)
    {
        var transcript = new Transcript(name);
        Assert.Equal(transcript.Lines.Order(), transcript.RecordedLines.Order());
    }

    [Fact]
    public void Every_accepted_difference_names_a_line()
    {
        var lines = Names.SelectMany(name => new Transcript(name).Lines).ToHashSet();
        Assert.All(AcceptedDifference.ReadAll(), entry => Assert.Contains(entry.Line, lines));
    }

    [Theory]
    [InlineData(1, "", "exit code 1 instead of 0")]
    [InlineData(0, "other words", "lost row volume ID")]
    public void The_comparison_reports_a_refusal_and_a_lost_row(int exitCode, string output, string what)
    {
        var transcript = new Transcript("daily");
        var line = transcript.Lines.First(line => line.EndsWith("--alias imp $M", StringComparison.Ordinal));

        Assert.Contains(new Difference(line, what), transcript.Compare([new Answer(line, exitCode, output, "")]));
    }

    [Theory]
    [InlineData("""{"size":2,"state":"ready","new":true}""", null)]
    [InlineData("""{"state":"ready"}""", "field .size is a number")]
    [InlineData("""{"size":"1","state":"ready"}""", "field .size is a number")]
    [InlineData("""{"size":1,"state":"Ready"}""", "field .state = \"ready\"")]
    public void A_field_may_be_added_but_not_removed_or_changed(string now, string? lost)
    {
        var then = new Answer("line", 0, """{"size":1,"state":"ready"}""", "");
        Assert.Equal(lost, AnswerFacts.Of(then).Except(AnswerFacts.Of(then with { Output = now })).SingleOrDefault());
    }

    [Theory]
    [InlineData("""{"secondsToFull":60}""", "{}")]
    [InlineData("""{"problems":[{"code":"space-forecast"}]}""", """{"problems":[]}""")]
    [InlineData("# TYPE spm_space_full_in_seconds\nspm_space_full_in_seconds{domain=\"nas\"}\nspm_epoch", "spm_epoch")]
    [InlineData("spm_problems{domain=\"nas\",code=\"space-forecast\",severity=\"note\"}\nspm_epoch", "spm_epoch")]
    public void A_forecast_depends_on_the_machines_speed_and_is_not_compared(string then, string now) =>
        Assert.Equal(AnswerFacts.Of(new Answer("line", 0, then, "")), AnswerFacts.Of(new Answer("line", 0, now, "")));

    [Fact]
    public void A_second_backup_within_a_second_is_no_difference() => Assert.Equal(
        AnswerFacts.Of(new Answer("line", 0, "in n/20270109-202616/db.qcow2", "")),
        AnswerFacts.Of(new Answer("line", 0, "in n/20270109-202616-2/db.qcow2", "")));

    static async Task<List<Answer>> RecordAsync(Transcript transcript, string program)
    {
        DemoTools.Need("qemu-system-x86_64", "qemu-img", "qemu-storage-daemon", "virsh", "curl", "jq");
        using var scratch = new CliScratch();
        var folder = Directory.CreateDirectory(scratch.PathOf("host")).FullName;
        await using var machine = await SimulatedMachine.StartAsync("h1", folder);
        var recorder = Clone.At("tests/EndToEnd/Released/Transcripts/record.sh");

        (await machine.TypeAsync($"bash '{recorder}' '{program}' '{transcript.LinesFile}' '{folder}'")).Succeeded();

        TestContext.Current.TestOutputHelper?.WriteLine(await File.ReadAllTextAsync($"{folder}/log"));
        var fields = (await File.ReadAllTextAsync($"{folder}/answers")).Replace(folder, "$D", StringComparison.Ordinal).Split('\0')[..^1];
        return [.. fields.Chunk(4).Select(one => new Answer(one[0], int.Parse(one[1], CultureInfo.InvariantCulture), one[2], one[3]))];
    }
}
