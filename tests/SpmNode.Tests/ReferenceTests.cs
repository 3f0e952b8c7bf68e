using System.CommandLine;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Node.Startup;
using OvirtSpm.SpmNode.Tests.Surface;

namespace OvirtSpm.SpmNode.Tests;

/// The reference and the program say the same: what one has and the other has not is named, with the line to write or to remove.
public sealed partial class ReferenceTests
{
    /// <summary>Stands for each part of a path that is a name or an id.</summary>
    const string AnyId = "11111111-0000-0000-0000-000000000001";

    [Fact]
    public void Every_command_option_and_argument_is_on_the_page_and_no_other()
    {
        var page = ReferencePage.Rows("command");
        var (written, required) = (new List<string>(), new List<string>());
        var command = "";
        foreach (var row in page)
        {
            foreach (var code in row.Code("command"))
            {
                if (code.StartsWith("spm", StringComparison.Ordinal))
                {
                    command = CommandName().Match(code).Value.TrimEnd();
                    written.Add($"{command} {Arguments(code[command.Length..])}".TrimEnd());
                    required.AddRange(OptionName().Matches(code).Select(option => $"{command}: {option.Value}"));
                }
                else
                {
                    written.Add($"{command}: {Sorted(code)}");
                }
            }
            foreach (var code in ReferencePage.SharedOptions(row))
            {
                written.Add($"{command}: {Sorted(code)}");
            }
        }
        // A required option needs no row of its own: its command's line names it, and the sections say what it is.
        written.AddRange(required.Where(option => !written.Any(line => line == option || line.StartsWith($"{option} ", StringComparison.Ordinal))).ToList());
        written.AddRange(required.Select(option => $"{option} is required"));
        Same(
            "commands, options or arguments", "the table of that group",
            SpmVerb.All.Where(verb => !verb.IsGroup && IsShown(verb) && !IsBenchmark(verb)).SelectMany(Lines), written,
            line => $"{line}{(Help(line) is { } help ? $"   (--help: {help})" : "")}");
    }

    [Fact]
    public void The_manual_shows_one_spelling_of_each_command()
    {
        var pages = Directory.GetFiles(Clone.At("docs"), "*.md", SearchOption.AllDirectories).Append(Clone.At("README.md"));
        var manual = string.Concat(pages.Select(File.ReadAllText));
        Assert.All(SpmVerb.All.Where(verb => !IsShown(verb)), verb => Assert.DoesNotMatch($@"spm {verb.Name}\b", manual));
    }

    [Fact]
    public void Options_described_once_for_all_commands_are_those_that_stand_in_a_row_with_others()
    {
        var shared = ReferencePage.Rows("shared option").SelectMany(row => row.Code("shared option")).Select(code => code.Split(' ')[0]);
        var together = ReferencePage.Rows("command").SelectMany(ReferencePage.SharedOptions);
        Same("options without a description of their own", "the table of shared options",
            together.Select(code => code.Split(' ')[0]).Distinct(), shared);
    }

    [Fact]
    public async Task Every_route_is_on_the_page_with_its_body_and_who_answers()
    {
        var routes = await ServedRoute.AllAsync();
        var rows = ReferencePage.Rows("route").SelectMany(row => row.Code("route").Select(route => (Route: ServedRoute.Unnamed(route), Row: row))).ToList();
        Same("routes", "the table of routes", routes.Select(route => $"{route}"), rows.Select(pair => pair.Route));

        await using var served = await ServedNode.StartAsync(new ScriptedNode { Leader = () => "http://127.0.0.1:9" });
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false }) { BaseAddress = new Uri(served.Url) };
        foreach (var route in routes)
        {
            var row = rows.Single(pair => pair.Route == $"{route}").Row;
            Assert.True(
                route.Body is null || row.Code("body").Contains(route.Body.Name),
                $"{row.Page}:{row.Line}: the body of '{route}' is `{route.Body?.Name}`; the page says '{row["body"]}'.");
            var (status, said) = await AskAsync(http, route);
            Assert.True(
                status == HttpStatusCode.TemporaryRedirect == row["answered by"].StartsWith("SPM", StringComparison.Ordinal),
                $"{row.Page}:{row.Line}: '{route}' is answered by '{row["answered by"]}', but a node that is not the SPM answers it with "
                + $"{(int)status} {said}. "
                + "A cell that begins with SPM means: other nodes redirect it.");
        }
    }

    [Fact]
    public void Requests_and_replies_that_the_page_names_exist()
    {
        var known = typeof(Refusal).Assembly.GetTypes().Select(type => type.Name).ToHashSet();
        var named = ReferencePage.Rows("route")
            .SelectMany(row => row.Code("body").Concat(row.Code("reply")).Where(code => char.IsAsciiLetterUpper(code[0]))
            .Select(code => (row.Page, row.Line, code))).ToList();
        Assert.NotEmpty(named);
        Assert.All(named, one => Assert.True(
            known.Contains(one.code), $"{one.Page}:{one.Line}: there is no `{one.code}` in src/Contracts: write what it is called now."));
    }

    [Fact]
    public async Task Every_error_code_is_on_the_page_with_its_status()
    {
        var node = new ScriptedNode();
        await using var served = await ServedNode.StartAsync(node);
        using var http = new HttpClient { BaseAddress = new Uri(served.Url) };
        var codes = new List<string>();
        foreach (var code in Enum.GetValues<RefusalCode>())
        {
            node.Leader = () => throw new Refusal(code, "as the test wants it.");
            using var response = await http.GetAsync("/v1/tasks");
            codes.Add($"{code} {(int)response.StatusCode}");
        }
        Same("error codes with their HTTP status", "the table of error codes", codes, ReferencePage.Rows("code").Select(row => $"{row.Code("code").Single()} {row["HTTP"]}"));
    }

    [Fact]
    public void Every_key_of_the_node_settings_is_on_the_page_with_its_type_and_default()
    {
        var rows = ReferencePage.Rows("key");
        var unset = new NodeOptions();
        Same(
            "keys of node.json with type and default", "the table of settings",
            typeof(NodeOptions).GetProperties().Where(property => property.CanWrite).Select(property => $"{JsonNamingPolicy.CamelCase.ConvertName(property.Name)}: {Kind(property.PropertyType)}, default {Shown(property.GetValue(unset))}"),
            rows.Select(row => $"{row.Code("key").Single()}: {row["type"]}, default {row.Code("default").SingleOrDefault() ?? "–"}"));
        Same(
            "options of 'spm node' beside the key that each sets", "the table of settings",
            SpmVerb.All.Single(verb => verb.Name == "node").Options.Select(NameOf).Where(name => name != "--config"),
            rows.SelectMany(row => row.Code("option")));
    }

    [Fact]
    public void Every_environment_variable_that_the_source_reads_is_on_the_page()
    {
        var source = Clone.At("src");
        var read = Directory.EnumerateFiles(source, "*.cs", SearchOption.AllDirectories).SelectMany(file => Variable().Matches(File.ReadAllText(file))).Select(match => match.Groups[1].Value);
        Same("environment variables", "the table of variables", read.Distinct(), ReferencePage.Rows("variable").SelectMany(row => row.Code("variable")));
    }

    [Fact]
    public async Task Every_metric_is_on_the_page_with_its_type_and_labels() => Same(
        "metrics with type and labels", "the table of metrics", await NodePage.LinesAsync(),
        ReferencePage.Rows("metric").Select(row => string.Join(' ', row.Code("labels").Order(StringComparer.Ordinal).Prepend(row["type"]).Prepend(row.Code("metric").Single()))));

    /// <param name="say">How a line that is missing is shown.</param>
    static void Same(string what, string where, IEnumerable<string> program, IEnumerable<string> page, Func<string, string>? say = null)
    {
        var (has, says) = (program.ToList(), page.ToList());
        Assert.True(has.Count > 0, $"no {what} were found in the program: the test looks in the wrong place.");
        Assert.True(says.Count > 0, $"{ReferencePage.Name} has no {what}: {where} is gone, or its first column has another heading.");
        List<string> wrong =
        [
            .. has.Except(says).Select(line => $"missing, add it to {where}: {say?.Invoke(line) ?? line}"),
            .. says.Except(has).Select(line => $"not in the program, remove or correct it: {line}"),
            .. says.GroupBy(line => line).Where(same => same.Count() > 1).Select(same => $"said {same.Count()} times: {same.Key}"),
        ];
        Assert.True(wrong.Count == 0, $"{ReferencePage.Name} and the program do not have the same {what}.\n{string.Join('\n', wrong)}");
    }

    static IEnumerable<string> Lines(SpmVerb verb)
    {
        var name = $"spm {verb.Name}";
        yield return string.Join(' ', verb.Command.Arguments.Select(Placeholder).Prepend(name));
        foreach (var option in verb.Options)
        {
            yield return $"{name}: {string.Join(' ', [NameOf(option), .. Words(SpmVerb.WordsOf(option))])}";
            if (option.Required)
            {
                yield return $"{name}: {NameOf(option)} is required";
            }
        }
    }

    /// <summary>They are for developers, and only their help describes their options.</summary>
    static bool IsBenchmark(SpmVerb verb) => verb.Name.StartsWith("bench ", StringComparison.Ordinal);

    static bool IsShown(SpmVerb verb)
    {
        var original = verb.Original ?? verb.Name;
        return verb.Name == CommandPages.Spellings.GetValueOrDefault(original, original);
    }

    /// <summary>The manual uses the synonym that suits every kind of storage, and that the commands for disks have.</summary>
    static string NameOf(Option option) =>
        option.Aliases.FirstOrDefault(alias => alias is "--domain" or "--to-domain" or "--name") ?? option.Name;

    /// <summary>HOST, [FILE…] or off|on.</summary>
    static string Placeholder(Argument argument)
    {
        var name = Words(SpmVerb.WordsOf(argument)).SingleOrDefault(argument.Name.ToUpperInvariant()) + (argument.Arity.MaximumNumberOfValues > 1 ? "…" : "");
        return argument.Arity.MinimumNumberOfValues == 0 ? $"[{name}]" : name;
    }

    static IEnumerable<string> Words(IReadOnlyList<string> words) => words.Count == 0 ? [] : [string.Join('|', words)];

    /// <summary>What a command's line has behind its name, without required options and <c>--</c>.</summary>
    static string Arguments(string line) => string.Join(' ', RequiredOption().Replace(line, "").Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Alternatives));

    /// <summary>An option as the page has it; the word for its value says nothing, a choice of values does.</summary>
    static string Sorted(string code) => string.Join(' ', code.Split(' ').Where((word, at) => at == 0 || word.Contains('|', StringComparison.Ordinal)).Select(Alternatives));

    static string Alternatives(string words) => string.Join('|', words.Split('|').Order(StringComparer.Ordinal));

    static string? Help(string line)
    {
        var (name, option) = line.Split(": ") is [var before, var behind] ? (before, behind.Split(' ')[0]) : (CommandName().Match(line).Value, null);
        var verb = SpmVerb.All.Single(verb => $"spm {verb.Name}" == name);
        return (option is null ? verb.Command : (Symbol)verb.Options.Single(one => NameOf(one) == option)).Description?.Split('\n')[0];
    }

    static string Kind(Type type) => (Nullable.GetUnderlyingType(type) ?? type) switch
    {
        var kind when kind == typeof(string) => "text",
        var kind when kind == typeof(string[]) => "list of texts",
        var kind when kind == typeof(bool) => "true or false",
        _ => "number",
    };

    static string Shown(object? value) => value switch
    {
        null or "" or 0 or Array { Length: 0 } => "–",
        bool flag => flag ? "true" : "false",
        _ => FormattableString.Invariant($"{value}"),
    };

    /// <returns>The answer of a node that knows another one as the SPM.</returns>
    static async Task<(HttpStatusCode Status, string Said)> AskAsync(HttpClient http, ServedRoute route)
    {
        using var request = new HttpRequestMessage(new HttpMethod(route.Method), PathParameter().Replace(route.Path, AnyId));
        if (route.Body is { } type)
        {
            var body = JsonSerializer.Serialize(ApiExamples.All.First(type.IsInstanceOfType), type, WireJson.Options);
            request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        }
        // A scripted guest's task never ends.
        request.Headers.Add("Prefer", "respond-async");
        using var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        // What the page follows never ends.
        var isStream = response.Content.Headers.ContentType?.MediaType == "text/event-stream";
        return (response.StatusCode, isStream ? "" : await response.Content.ReadAsStringAsync());
    }

    /// <summary>The words in front of the first argument or option.</summary>
    [GeneratedRegex(@"^spm( [a-z][a-z-]*(?![\w|…]))*")]
    private static partial Regex CommandName();

    [GeneratedRegex(@"--[a-z][a-z-]*")]
    private static partial Regex OptionName();

    [GeneratedRegex(@"--[a-z][a-z-]* \S+|--(?= )")]
    private static partial Regex RequiredOption();

    [GeneratedRegex(@"\{[^}]*\}")]
    private static partial Regex PathParameter();

    [GeneratedRegex(@"GetEnvironmentVariable\(""(\w+)""\)")]
    private static partial Regex Variable();
}
