using System.CommandLine;
using OvirtSpm.Contracts;
using OvirtSpm.Node.Startup;
using OvirtSpm.SpmNode.Settings;

namespace OvirtSpm.SpmNode.Tests.Roles;

public sealed class NodeSettingsTests
{
    [Theory]
    [InlineData("--domain", "--host-id 1")]
    [InlineData("host id 240", "--lun /l --host-id 240")]
    [InlineData("host id -1", "--lun /l --host-id -1")]
    [InlineData("hold limit", "--lun /l --host-id 1 --hold-limit 111")]
    [InlineData("hold limit", "--lun /l --host-id 1 --hold-limit -1")]
    [InlineData("--activation dm", "--lun /l --host-id 1 --tail")]
    [InlineData("--watchdog", "--lun /l --host-id 1 --watchdog watchdog0")]
    [InlineData("--sleep", "--lun /l --host-id 1 --sleep well")]
    [InlineData("ADDRESS:PORT", "--lun /l --host-id 1 --listen nowhere")]
    [InlineData("ADDRESS:PORT", "--lun /l --host-id 1 --listen 7400")]
    [InlineData("--advertise", "--lun /l --host-id 1 --listen 0.0.0.0:7400 --insecure-listen true")]
    [InlineData("--advertise", "--lun /l --host-id 1 --advertise ftp://x")]
    [InlineData("configuration", "--lun /l --host-id 1", "/nonexistent/node.json")]
    public void Settings_that_make_no_sense_are_refused_with_the_option_to_correct(string word, string arguments, string? file = null)
    {
        var refusal = Assert.Throws<Refusal>(() => Read(arguments, file));
        Assert.Equal(RefusalCode.Invalid, refusal.Code);
        Assert.Contains(word, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("hostId")]
    [InlineData("restartGuests")]
    [InlineData("holdLimitSeconds")]
    public void An_empty_number_or_switch_is_refused_instead_of_taking_its_default(string key)
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, $$"""{ "lun": "/l", "{{key}}": "" }""");
            Func<NodeOptions>[] readers = [() => Read("--name n", file), () => NodeSettings.ReadFile(file)];
            Assert.All(readers, read =>
                Assert.Contains($"'{key}' is empty", Assert.Throws<Refusal>(() => read()).Message, StringComparison.Ordinal));
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void The_command_line_wins_over_the_file_and_a_relative_state_becomes_one_path()
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, """{ "lun": "/from/file", "hostId": 7, "name": "n", "holdLimitSeconds": 5, "devices": ["/a", "/b"] }""");
            Assert.Equal(["/a", "/b"], Read("--host-id 8", file).Devices);
            var options = Read("--host-id 8 --state some/../where --device /c", file);
            Assert.Equal(["/c"], options.Devices);
            Assert.Equal(("/from/file", 8, "n", 5.0), (options.Lun, options.HostId, options.Name, options.HoldLimitSeconds));
            Assert.Equal(Path.GetFullPath("where"), options.State);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void A_domain_is_the_lun_under_another_name_and_two_of_them_are_refused()
    {
        Assert.Equal("/srv/a", Read("--domain /srv/a --host-id 1", null).Lun);
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, """{ "domain": "/srv/b" }""");
            Assert.Equal("/srv/b", Read("--host-id 1", file).Lun);
            File.WriteAllText(file, """{ "domain": "/dev/sdb", "lun": "/dev/sdb", "devices": "/dev/sdc" }""");
            Assert.Equal(["/dev/sdc"], Read("--host-id 1", file).Devices);
            File.WriteAllText(file, """{ "restartGuests": true, "domain": "/srv/b", /* added */ "restartGuests": true, }""");
            Assert.True(Read("--host-id 1", file).RestartGuests);
            File.WriteAllText(file, """{ "domain": "/srv/b", "lun": "/dev/sdb" }""");
            Assert.Contains("two names for one setting",
                Assert.Throws<Refusal>(() => Read("--host-id 1", file)).Message, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// A node with a mistyped "watchdog" started without one.
    [Theory]
    [InlineData("""{ "watchdgo": "/dev/watchdog" }""", "Did you mean 'watchdog'?")]
    [InlineData("""{ "watchdog": ["/dev/watchdog"] }""", "'watchdog' must be a single value")]
    [InlineData("""{ "hostId": 1, "host-id": 2 }""", "two names for one setting")]
    [InlineData("""{ "hostId": 1, "hostId": 2 }""", "duplicate key 'hostId'")]
    [InlineData("""{ "nmae": "x" }""", "Did you mean 'name'?")]
    [InlineData("{\n \"name\": \"x\"\n \"state\": \"y\" }", "LineNumber: 2")]
    public void A_mistake_in_the_file_is_named(string text, string said)
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, text);
            Assert.Contains(said, Assert.Throws<Refusal>(() => Read("--lun /l --host-id 1", file)).Message, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Theory]
    [InlineData("""{ "host-id": 5, "hold-limit": 7, "advertise": "http://a:1", "device": [ "/a", "/b" ], "_comment": "mine" }""", false)]
    [InlineData("""{ "HostId": 5, "HOLDLIMITSECONDS": 7, /* of rack 3 */ "advertiseUrl": "http://a:1", "devices": [ "/a", "/b" ], }""", true)]
    public void Keys_are_read_as_people_write_them(string text, bool wide)
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, text, wide ? System.Text.Encoding.Unicode : new System.Text.UTF8Encoding(true));
            var options = Read("--lun /l", file);
            Assert.Equal((5, 7.0, "http://a:1"), (options.HostId, options.HoldLimitSeconds, options.AdvertiseUrl));
            Assert.Equal(["/a", "/b"], options.Devices);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void A_file_that_is_no_JSON_is_refused()
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, "lun: /x");
            Assert.Contains("configuration cannot be read", Assert.Throws<Refusal>(() => Read("", file)).Message, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Theory]
    [InlineData("-1")]
    [InlineData("111")]
    [InlineData("NaN")]
    public void A_hold_limit_that_no_guest_would_wait_for_is_refused(string limit) => Assert.Contains(
        "hold limit", Assert.Throws<Refusal>(() => Read($"--lun /x --host-id 1 --hold-limit {limit}", null)).Message, StringComparison.Ordinal);

    static NodeOptions Read(string arguments, string? file)
    {
        var command = new RootCommand();
        foreach (var option in NodeSettings.Options)
        {
            command.Add(option);
        }
        return NodeSettings.Read(command.Parse(arguments), file);
    }
}
