using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm backup forget|report</c>, which change what <c>spm health</c> knows of the backups.</summary>
static class BackupHealthVerbs
{
    public static Command Forget()
    {
        var disks = new Argument<string[]>("disk") { Description = "name or UUID; one or more", Arity = ArgumentArity.ZeroOrMore };
        var all = new Option<bool>("--all") { Description = "all disks of the pool" };
        var (url, json) = (CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("forget", "Stop expecting automatic backups of disks, so that they are not reported as overdue. "
            + "No backup is deleted.") { disks, all, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            var names = parsed.GetValue(disks) is [_, ..] given ? given : null;
            if (parsed.GetValue(all) == (names is not null))
            {
                throw Refusal.Invalid("specify either disks or --all.");
            }
            var route = await DomainList.RouteAsync(parsed, url);
            var context = CommandContext.Create(parsed.GetValue(json), stop);
            var forgotten = await new BackupExpectations(context).ForgetAsync(route.All, names);
            var text = forgotten is [] ? "no backups were expected" : $"backups are no longer expected of: {string.Join(", ", forgotten)}";
            Output.Print(parsed.GetValue(json), forgotten, text);
        });
        return command.In(DomainScope.None);
    }

    public static Command Report()
    {
        var directory = new Argument<string>("directory") { Description = "as given to --to" };
        var result = new Option<string>("--result") { Description = "the unit's result; 'success' is not reported", Required = true };
        var url = CommonOptions.Url();
        var command = new Command("report", "Report that spm-backup.service has failed. That unit runs this command.")
        {
            directory, result, url,
        };
        command.SetAction(async (parsed, stop) =>
        {
            if (parsed.GetValue(result) == "success")
            {
                return;
            }
            var error = $"spm-backup.service has failed with the result '{parsed.GetValue(result)}'. Its log has the reason.";
            var route = await DomainList.RouteAsync(parsed, url);
            await new BackupMetric(CommandContext.Create(stop: stop)).FailAsync(route.All, parsed.GetValue(directory)!, error);
        });
        return command.In(DomainScope.None);
    }
}
