using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Tests.Surface;
using OvirtSpm.Terminal;

namespace OvirtSpm.SpmNode.Tests.Cli;

public sealed class FailuresTests
{
    static IEnumerable<string> Codes => Enum.GetNames<RefusalCode>().Append(Failures.Stopped).Append(Failures.Defect);

    /// Scripts compare with 1 and 2.
    [Fact]
    public void Unless_asked_for_more_a_wrong_command_line_ends_with_2_and_everything_else_with_1() =>
        Assert.All(Codes, code => Assert.Equal(code == "Invalid" ? 2 : 1, Failures.ExitCode(code, null)));

    [Fact]
    public void Detailed_exit_codes_are_all_different_and_stand_on_the_page()
    {
        var codes = Codes.Where(code => code != "Invalid").ToDictionary(code => code, code => Failures.ExitCode(code, "detailed"));
        Assert.Equal(codes.Count, codes.Values.Distinct().Count());
        Assert.Equal(
            codes.Select(pair => $"{pair.Value} {pair.Key}").Order(),
            ReferencePage.Rows("detailed exit code").Select(row => $"{row["detailed exit code"]} {row.Code("`code`").Single()}").Order());
    }
}
