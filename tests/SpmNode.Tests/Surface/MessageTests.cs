using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using OvirtSpm.Contracts;
using OvirtSpm.Linux.Processes;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Tests.Surface;

public sealed partial class MessageTests
{
    static readonly Assembly[] Ours =
    [
        .. Directory.EnumerateFiles(Clone.At("src"), "*.csproj", SearchOption.AllDirectories)
            .Select(project =>
                Assembly.Load(Path.GetFileNameWithoutExtension(project).Replace("SpmNode", "spm", StringComparison.Ordinal))),
    ];

    /// People read "no longer SPM: … ForeignRefused { Reason = …": a record that nobody gave words prints its fields.
    [Fact]
    public void No_text_has_a_record_in_it_that_prints_its_fields()
    {
        var printed = Ours.SelectMany(Printed).Distinct().ToList();
        // Outcomes are printed all over: if none is seen, nothing is.
        Assert.Contains(printed, type => type.Name == "AcquireOutcome");
        var raw = printed.SelectMany(MayBe).Where(PrintsItsFields).Select(type => type.FullName).Distinct().Order().ToList();
        Assert.True(raw.Count == 0, $"Give these a ToString for people, or print what they have:\n{string.Join('\n', raw)}");
    }

    [Fact]
    public void Each_name_in_an_advised_command_is_quoted()
    {
        // These cannot reach the quoting function, or advise nothing that a user has named.
        string[] exempt = ["/Formats/", "/Monitor/", "/Tools/", "/Manual/", "/obj/"];
        var unquoted = Directory.EnumerateFiles(Clone.At("src"), "*.cs", SearchOption.AllDirectories)
            .Where(file => !exempt.Any(Path.GetRelativePath(Clone.At(""), file).Contains))
            .SelectMany(file => Command().Matches(File.ReadAllText(file)).SelectMany(command => command.Groups["value"].Captures)
                .Where(value => !Harmless().IsMatch(value.Value)).Select(value => $"{file}: {value}")).ToList();
        Assert.True(unquoted.Count == 0, $"Pass these through Shell.Word:\n{string.Join('\n', unquoted)}");
    }

    [Fact]
    public void Each_advised_virsh_command_that_changes_a_disk_or_a_definition_is_built_in_one_place()
    {
        string[] commands = ["blockcommit", "blockresize {", "undefine", "managedsave-remove", "detach-disk", "autostart", "define"];
        var others = Directory.EnumerateFiles(Clone.At("src"), "*.cs", SearchOption.AllDirectories)
            .Where(file => Path.GetFileName(file) != $"{nameof(Advice)}.cs")
            .SelectMany(File.ReadLines)
            .Where(line => commands.Any(command => line.Contains($"'virsh {command}", StringComparison.Ordinal)));

        Assert.Empty(others);
    }

    [Theory]
    [InlineData("db-1")]
    [InlineData("")]
    [InlineData("db;echo two")]
    [InlineData("$(echo a) `echo b` $HOME ~ * #")]
    [InlineData("it's \"x\" \\ | & > < {a,b} диск")]
    public async Task A_shell_reads_a_quoted_name_as_that_name(string name) =>
        Assert.Equal($"[{name}]", (await HostTool.RunAsync("bash", "bash", "-c", $"printf '[%s]' {Shell.Word(name)}")).Trim());

    [Theory]
    [InlineData("db", "db --force")]
    [InlineData("-db", "--force -- -db")]
    [InlineData("--json", "--force -- --json")]
    [InlineData("@db", "@db --force")]
    public void The_parser_finds_the_name_and_the_option_in_an_advised_command(string name, string advised)
    {
        Assert.Equal(advised, Shell.Name(name, "--force"));

        var parsed = TypedCommand.Parse(SpmCommand.Create("guest"), ["guest", "stop", .. advised.Split(' ')]);

        Assert.Null(UsageErrors.ReportOptionAsName(parsed));
        Assert.Equal((name, true), (parsed.GetValue<string>("guest"), parsed.GetValue<bool>("--force")));
    }

    [Theory]
    [InlineData("7", "[managedsave-remove][uuid-of-7]")]
    [InlineData("--x", "[managedsave-remove][--domain][--x]")]
    [InlineData("web 7", "[managedsave-remove][web 7]")]
    public async Task An_advised_virsh_command_takes_no_name_for_an_id_or_an_option(string name, string arguments)
    {
        const string Virsh = """
            virsh() {
            if [ "$1" = list ]; then printf '%s\n' 'uuid-of-web web 7' 'uuid-of-7 7' 'uuid-of-77 77'; else printf '[%s]' "$@"; fi
            }
            """;

        var ran = await HostTool.RunAsync("bash", "bash", "-c", $"{Virsh}; {Advice.DiscardSavedMemory(name).Trim('\'')}");

        Assert.Equal(arguments, ran.Trim());
    }

    /// <summary>A command after an opening quote or a colon, which may continue in the next string literal.</summary>
    [GeneratedRegex("""(?<!///.*)(?:'|: )(?:spm|virsh|systemctl|qemu-img|chown|chmod|u?mount|rm|mv|(?:lv|vg|pv)[a-z]+) """
        + """(?:\{(?<value>(?:[^{}"]|"[^"]*")*)\}|"\s*\+\s*\$?"|[^'"{\n])*""")]
    private static partial Regex Command();

    /// <summary>A quoted word, a part of the command itself, a number or a UUID.</summary>
    [GeneratedRegex(@"^(Shell\.(Word|Names?|Guest|Domain)\(.*|string\.Join\(.*|\(.*|(\w+\.)*Word|word|kind|noun|format"
        + @"|command\.Name|(volume|top)\.Name|[\w.]*(Id|Task|Uuid|uuid|Bytes))$", RegexOptions.Singleline)]
    private static partial Regex Harmless();

    /// <summary>What any interpolated string takes: for each type the compiler calls another instance of the same generic method.</summary>
    static IEnumerable<Type> Printed(Assembly assembly)
    {
        const int methodSpecification = 0x2B000000;
        for (var row = 1; ; row++)
        {
            MethodBase? called;
            try
            {
                called = assembly.ManifestModule.ResolveMethod(methodSpecification | row);
            }
            catch (ArgumentOutOfRangeException)
            {
                yield break;
            }
            catch (Exception open) when (open is BadImageFormatException or ArgumentException)
            {
                // Of a type parameter.
                continue;
            }
            if (called is MethodInfo { Name: "AppendFormatted" } append && append.DeclaringType == typeof(DefaultInterpolatedStringHandler))
            {
                yield return append.GetGenericArguments()[0];
            }
        }
    }

    static IEnumerable<Type> MayBe(Type printed) =>
        Ours.Contains((Nullable.GetUnderlyingType(printed) ?? printed).Assembly) ? Ours.SelectMany(assembly => assembly.GetTypes()).Where(printed.IsAssignableFrom) : [];

    static bool PrintsItsFields(Type type) =>
        !type.IsAbstract && type.GetMethod("PrintMembers", BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.DeclaredOnly) is not null
        && type.GetMethod(nameof(ToString), Type.EmptyTypes)!.IsDefined(typeof(CompilerGeneratedAttribute));
}
