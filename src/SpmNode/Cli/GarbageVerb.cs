using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm domain gc</c>, which is a dry run without --yes.</summary>
static class GarbageVerb
{
    public static Command Create()
    {
        var (lun, url, sectorSize, json, wait) = (CommonOptions.Lun(), CommonOptions.Url(), CommonOptions.SectorSize(), CommonOptions.Json(), CommonOptions.Wait());
        var yes = new Option<bool>("--yes") { Description = "remove what is proven to be unused; without this option it is only listed" };
        var command = new Command("gc", "List incomplete volumes and unused records; with --yes, remove them.")
        {
            lun, url, sectorSize, json, wait, yes,
        };
        command.SetAction(async parsed =>
        {
            var collect = parsed.GetValue(yes);
            await using var pool = StorageKinds.OpenPool(parsed, CommonOptions.Target(parsed, lun, url), sectorSize, collect ? wait : null);
            return Print(await pool.AskAsync(new GarbageRequest(collect)), collect, parsed.GetValue(json));
        });
        return command.In(DomainScope.Home);
    }

    static int Print(GarbageReply reply, bool collect, bool asJson)
    {
        if (asJson)
        {
            Output.WriteChange(reply, reply.Items.Any(item => item.Collected));
        }
        else
        {
            foreach (var item in reply.Items)
            {
                Console.Out.WriteLine($"{item.Kind,-10}  {item.Place}: {item.Reason}{OutcomeText(item, collect)}");
            }
            Console.Out.WriteLine(Summary(reply, collect));
        }
        return collect && reply.Items.Any(item => item is { Action: not null, Collected: false }) ? 1 : 0;
    }

    static string OutcomeText(GarbageItem item, bool collect) =>
        item.Action is null ? " → only reported" : collect ? $" → {item.Outcome}" : $" → would be {item.Action}";

    static string Summary(GarbageReply reply, bool collect)
    {
        var provable = reply.Items.Count(item => item.Action is not null);
        return reply.Items.Count == 0 ? "no garbage found"
            : collect ? $"{reply.Items.Count(item => item.Collected)} of {provable} collected, {reply.Items.Count - provable} only reported"
            : provable == 0 ? $"{reply.Items.Count} only reported; nothing was changed"
            : $"{provable} would be collected with --yes, {reply.Items.Count - provable} only reported; nothing was changed";
    }
}
