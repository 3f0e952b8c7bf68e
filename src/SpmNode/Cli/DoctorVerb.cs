using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.Settings;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm doctor</c>: checks this host's configuration and storage, and suggests fixes.</summary>
static class DoctorVerb
{
    static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(25);

    public static Command Create()
    {
        var config = new Option<string?>("--config") { Description = "the node's configuration file; /etc/spm/node.json by default" };
        var (url, json) = (CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("doctor", "Check this host's settings, LUN, paths, watchdog, fence agents, lvm2 and clock, and the other "
            + "hosts, and suggest fixes. Writes nothing.") { config, url, json };
        command.SetAction(async parsed =>
        {
            var file = parsed.GetValue(config) ?? DomainRoute.Current?.Chosen?.Local?.File;
            var findings = FormerHostCheck.Run().ToList();
            await using var node = CommonOptions.NodeAt(parsed, url, RequestTimeout);
            try
            {
                var options = NodeSettings.Read(parsed, file);
                // Storage that hangs delays both.
                var restarts = RestartTimeCheck.RunAsync(options, node);
                findings.AddRange(await MachineCheck.RunAsync(options, StorageKinds.Find));
                findings.AddRange(await FenceCheck.RunAsync(options, node));
                findings.AddRange(await restarts);
                findings.AddRange(MailCheck.Run(HookFolder.DefaultFolder, program => ProcessRunner.Find(program, "/usr/bin")));
            }
            catch (Refusal wrong)
            {
                findings.Add(File.Exists(file ?? NodeSettings.DefaultFile)
                    ? Finding.Wrong("settings", wrong.Message)
                    : file is null && await Refusal.OrNullAsync(node.StatusAsync) is not null
                    ? new Finding(true, "settings", "no configuration file, so only the running node is checked, not this host")
                    : Finding.Wrong("settings",
                        "this host is not configured. 'spm init' creates a pool, 'spm join' adds this host to one"));
            }
            // The node's warnings may duplicate the findings above.
            var ofPool = await PoolCheck.RunAsync(node);
            findings.AddRange([.. ofPool.Where(one => !findings.Exists(known => !known.Ok && known.Text == one.Text))]);
            return Output.Report(new CheckReport(findings.TrueForAll(one => one.Ok), findings), parsed.GetValue(json));
        });
        // The checks have their own timeouts.
        return command.In(parsed =>
            parsed.GetValue(config) is null ? new DomainScope.Concurrent(Timeout.InfiniteTimeSpan) : DomainScope.Home);
    }
}
