using Microsoft.Extensions.Logging;
using OvirtSpm.Contracts;
using OvirtSpm.Linux;
using OvirtSpm.Node.Startup;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Composition;

public class NodeLogTests
{
    [Fact]
    public void People_see_the_time_and_further_lines_indented() =>
        Assert.Equal("14:05:06.007 one\n  two", NodeLog.ForTerminal(new DateTime(2030, 1, 2, 14, 5, 6, 7, DateTimeKind.Utc), "one\ntwo"));

    [Theory]
    [InlineData(LogLevel.Information, "<6>")]
    [InlineData(LogLevel.Warning, "<4>")]
    [InlineData(LogLevel.Error, "<3>")]
    public void The_journal_sees_the_priority_on_every_line(LogLevel level, string priority) =>
        Assert.Equal($"{priority}one\n{priority}  <0>two", NodeLog.ForJournal(level, "one\n<0>two"));

    [Fact]
    public void A_text_with_braces_is_no_template()
    {
        var log = new ListLogger();
        log.Info("guest '{0}' {name} {");
        log.Warn("{}");
        log.Error("{{x}}");
        Assert.Equal(["guest '{0}' {name} {", "{}", "{{x}}"], log);
        Assert.Equal([LogLevel.Information, LogLevel.Warning, LogLevel.Error], log.Levels);
    }

    /// Whoever is started by a service inherits the variable, also with its stderr in a file.
    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("1:2")]
    public void The_journal_reads_only_the_stream_that_the_variable_names(string? variable) =>
        Assert.False(JournalStream.IsStandardError(variable));

    [Fact]
    public void The_stream_is_named_by_its_device_and_inode()
    {
        var own = Tool.Run("stat", "-L", "-c", "%d:%i", $"/proc/{Environment.ProcessId}/fd/2").Trim();
        Assert.True(JournalStream.IsStandardError(own), own);
    }
}
