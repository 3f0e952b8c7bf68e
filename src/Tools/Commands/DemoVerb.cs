using System.CommandLine;
using OvirtSpm.Tools.Demo.Machines;

namespace OvirtSpm.Tools.Commands;

/// <summary><c>spm demo</c>: runs a pool on one machine and verifies the result with independent tools.</summary>
static class DemoVerb
{
    public static Command Create()
    {
        var hosts = new Option<int>("--hosts")
        {
            Description = "number of nodes, 2 to 16",
            DefaultValueFactory = _ => DemoOptions.DefaultHosts,
        };
        var seconds = new Option<int>("--seconds")
        {
            Description = "seconds for which the guests write, 5 to 3600; the SPM is killed after a third of that time",
            DefaultValueFactory = _ => DemoOptions.DefaultSeconds,
        };
        var lun = new Option<string?>("--lun", "--domain")
        {
            Description = "an empty file or block device, which is overwritten; with --kind file, the directory for the domain",
        };
        var kind = new Option<string>("--kind")
        {
            Description = "block: a domain on a LUN; file: a domain in a directory; btrfs, thin: ten guests from one template on local "
                + "storage (btrfs or LVM), showing the load that this keeps off the shared storage",
            DefaultValueFactory = _ => "block",
        };
        kind.AcceptOnlyFromAmong("block", "file", "btrfs", "thin");
        var takeover = new Option<string>("--takeover")
        {
            Description = "quick (the default on a LUN): the pool that 'spm init' creates; proven: use short timeouts, and wait until "
                + "the SPM is proven dead",
        }.AcceptOnlyFromAmong("quick", "proven");
        var keep = new Option<string?>("--keep") { Description = "keep the LUN and the logs in this directory" };
        var stay = new Option<bool>("--stay") { Description = "leave the pool running with writing guests, to try it out; Ctrl-C ends it" };
        var json = new Option<bool>("--json") { Description = "print only the summary, as one line of JSON" };
        var verb = new Command("demo",
            "Run several nodes and two guests on this machine, kill the SPM, and verify the result with other tools.")
        {
            hosts, seconds, kind, takeover, lun, keep, stay, json,
        };
        verb.SetAction((parsed, stop) =>
        {
            var options = new DemoOptions(
                parsed.GetValue(hosts), TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(lun), parsed.GetValue(keep), parsed.GetValue(json))
            {
                OnFiles = parsed.GetValue(kind) == "file",
                IsQuick = parsed.GetValue(takeover) is { } chosen ? chosen == "quick" : parsed.GetValue(kind) == "block",
            };
            if (options.IsQuick && parsed.GetValue(kind) != "block")
            {
                throw Refusal.Unsupported("quick takeover is available only for a domain on a LUN. Omit --takeover or --kind.");
            }
            var isLocal = parsed.GetValue(kind) is "btrfs" or "thin";
            if (parsed.GetValue(stay) && (isLocal || options.Json || parsed.GetValue(takeover) == "proven"))
            {
                throw Refusal.Invalid("--stay cannot be combined with --json, --takeover proven or local storage.");
            }
            if (isLocal)
            {
                return MachinesDemo.RunAsync(parsed.GetValue(kind)!, options, stop);
            }
            options = options.Validated();
            DemoQemu.RequireInstalled();
            return parsed.GetValue(stay) ? StayingDemo.RunAsync(options, stop) : DemoRun.RunAsync(options, stop);
        });
        return verb;
    }
}
