using OvirtSpm.Contracts;
using OvirtSpm.Health;
using OvirtSpm.SpmNode.Composition;

namespace OvirtSpm.SpmNode.Tests.Hooks;

public sealed class HealthHooksTests
{
    const string Guest = "$(note run) `note run` 'a' *";

    static readonly Announcement Paused = new(new(ProblemCode.GuestPaused, Severity.Critical, 2),
    [
        new(ProblemCode.GuestPaused, Severity.Critical, $"guest '{Guest}' is paused", "it needs space", "spm guest list")
        {
            Guests = [Guest, "two\nlines"],
        },
    ]);

    [Fact]
    public async Task Names_reach_a_hook_as_data_and_a_failed_hook_stops_no_other()
    {
        using var hooks = new HookScripts();
        var failing = hooks.Add("health/10-pager", "echo 'no network' >&2; exit 1");
        hooks.Add("health/20-log", """note "$1 $SPM_CODE $SPM_SEVERITY $SPM_DOMAIN_NAME"; note "$SPM_GUESTS" """);
        var runner = new HealthHooks(hooks.Runner, Guid.Empty, "main");

        var failures = await runner.RunAsync(Paused);
        await runner.RunAsync(new(new(ProblemCode.GuestPaused, Severity.Ok, 0), []));

        Assert.Equal([$"The hook {failing} reported: no network"], failures);
        Assert.Equal(["raised guest-paused critical main", Guest], hooks.Noted[..2]);
        Assert.Matches("^two.lines$", hooks.Noted[2]);
        Assert.Equal("cleared guest-paused ok main", hooks.Noted[3]);
    }

    [Fact]
    public async Task The_example_mails_the_problem_and_its_command()
    {
        using var hooks = new HookScripts();
        hooks.Add("bin/mail", """note "$2"; note "$3"; while read -r line; do note "$line"; done""");
        hooks.Add("health/mail", $"""PATH='{hooks.Folder}/bin':$PATH exec '{Clone.At("packaging/health-mail")}' "$@" """);

        Assert.Empty(await new HealthHooks(hooks.Runner, Guid.Empty, "main").RunAsync(Paused));

        Assert.Equal([$"[spm main] critical: guest '{Guest}' is paused", "root", "it needs space"], hooks.Noted[..3]);
        Assert.Contains("spm guest list", hooks.Noted);
    }
}
