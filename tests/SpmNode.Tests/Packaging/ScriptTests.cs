using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Packaging;

/// <summary>The repository's shell scripts, and how <c>./spm test</c> selects suites.</summary>
public sealed class ScriptTests
{
    /// <summary>shellcheck has findings in these. Every other script must pass, and so must every new one.</summary>
    static readonly string[] Unchecked =
    [
        "tests/EndToEnd/Guest/database.sh", "tests/EndToEnd/Guest/linux.sh",
        "tests/Lab/Boot/agent.sh", "tests/Lab/Boot/guest.sh", "tests/Lab/Boot/init.sh",
    ];

    [Fact]
    [Trait("suite", "product")]
    public void Shellcheck_finds_nothing()
    {
        Tool.Needs("shellcheck");
        const string Find = """
            grep -rlIE --exclude-dir={.git,.build,bin,obj} --exclude='*.cs' --exclude='*.md' '^#(!.*[/ ](ba)?sh$| shellcheck shell=)' .
            find . -name '*.sh' -not -path './.build/*'
            """;
        var scripts = Shell(Find).Select(path => path[2..]).Distinct().ToList();
        Assert.Superset(new HashSet<string>(["spm", ".ci/run", "tests/run.sh", .. Unchecked]), scripts.ToHashSet());

        var (code, findings, errors) = Tool.Try("env", ["-C", Clone.Root, "shellcheck", "-x", .. scripts.Except(Unchecked)]);
        Assert.True(code == 0, findings + errors);
    }

    [Fact]
    [Trait("suite", "product")]
    public void The_scripts_of_the_web_UI_pass_the_type_check()
    {
        Tool.Needs("tsc");
        const string Options = "--allowJs --checkJs --noEmit --noUnusedLocals --noUnusedParameters --target es2022 --module es2022 "
            + "--lib es2022,dom,dom.iterable --typeRoots /nonexistent";
        var scripts = Directory.GetFiles(Clone.At("src/Api/Web/Page"), "*.js");
        var (code, findings, errors) = Tool.Try("tsc", [.. Options.Split(' '), .. scripts]);
        Assert.True(code == 0, findings + errors);
    }

    [Theory]
    [InlineData("docs/reference/limits.md", "")]
    [InlineData("docker/alerts.yml", "product")]
    [InlineData("src/Monitor/Guests/GuestWatch.cs", "guests lab-block lab-maps libvirt proxmox sim")]
    [InlineData("tests/Lab/IscsiTests.cs", "lab-paths")]
    [InlineData("tests/EndToEnd/SmokeTests.cs", "")]
    [InlineData("tests/SanlockCompatibility/Sanlock.cs", "sanlock")]
    public void A_changed_path_selects_its_suites(string path, string suites) =>
        Assert.Equal(suites, string.Join(' ', SuitesFor(path).Order()));

    [Theory]
    [InlineData("src/Contracts/Refusal.cs")]
    [InlineData("src/AProjectOfTomorrow/New.cs")]
    [InlineData("Directory.Build.props")]
    [InlineData("tests/Doubles/Tool.cs")]
    public void A_path_that_no_suite_names_selects_all(string path) =>
        Assert.Equal(Shell("./spm test --all --list").Skip(1), SuitesFor(path));

    [Fact]
    public void The_default_tier_lists_every_test_project()
    {
        var projects = Shell("source tests/suites.sh; printf '%s\\n' ${projects_of[default]}");
        Assert.Equal(Shell("basename -s .csproj tests/*/*.csproj").Order(), projects.Order());
    }

    [Theory]
    [InlineData("", "default")]
    [InlineData("sim cli", "cli sim")]
    [InlineData("SanlockCompatibility", "default sanlock")]
    [InlineData("--full Workflows.Tests", "default formats sim workflows")]
    public void Arguments_select_suites(string arguments, string suites) =>
        Assert.Equal(suites, string.Join(' ', Shell($"./spm test --list {arguments}").Order()));

    [Theory]
    [InlineData("soak --part 9")]
    [InlineData("soak --part")]
    [InlineData("--part 1")]
    public void Only_the_soak_has_parts_and_only_those_of_its_table(string arguments) =>
        Assert.Equal(2, Tool.Try(Clone.At("spm"), ["test", "--list", .. arguments.Split(' ')]).Code);

    [Theory]
    [InlineData("Lab.Tests.A_fact")]
    [InlineData("Lab.Tests.A_theory(hosts: 2, sectorSize: 512)")]
    public void The_report_prints_each_figure_once(string test)
    {
        var log = $"    {test} [OUTPUT] figure: 9 s\n      Output:\n        figure: 9 s";
        var figures = Shell($"state=. limit=1; source tests/report.sh; figures_of - <<<'{log}'");
        Assert.Equal("figure: 9 s", Assert.Single(figures).Trim());
    }

    static string[] SuitesFor(string path) => Shell($"source tests/suites.sh; suites_for {path}");

    static string[] Shell(string script) =>
        Tool.Run("env", "-C", Clone.Root, $"root={Clone.Root}", "bash", "-c", script).Split('\n', StringSplitOptions.RemoveEmptyEntries);
}
