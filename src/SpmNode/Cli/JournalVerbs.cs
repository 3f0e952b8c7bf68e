using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm journal show</c>: prints open operations, stored replies and damage.</summary>
static class JournalVerbs
{
    public static Command Create() => new("journal", "The pool's operation journal") { Show() };

    static Command Show()
    {
        var (lun, url, sectorSize, json) = (CommonOptions.Lun(), CommonOptions.Url(), CommonOptions.SectorSize(), CommonOptions.Json());
        var command = new Command("show", "Show operations in progress, stored replies, and damage. Writes nothing.")
            { lun, url, sectorSize, json };
        command.SetAction(async parsed =>
        {
            await using var pool = StorageKinds.OpenPool(parsed, CommonOptions.Target(parsed, lun, url), sectorSize);
            var journal = await pool.AskAsync(new JournalRequest());
            if (parsed.GetValue(json))
            {
                Output.WriteJson(journal);
                return;
            }
            Print(journal);
        });
        return command.In(DomainScope.Home);
    }

    static void Print(JournalReply journal)
    {
        Output.WriteTable(["", ""],
        [
            ["log", journal.Epoch == 0 ? "none yet: no SPM has written a journal here" : $"epoch {journal.Epoch}, segment {journal.Segment}, {journal.Blocks} blocks, next at byte {journal.EndBytes}"],
            ["predecessor ended", journal.PredecessorEnd ?? "–"],
            ["last commit", journal.LastCommit is { } last ? $"epoch {last.Epoch}, seqno {last.Seqno}{(last.TookEffect ? "" : ", did not take effect")}" : "–"],
            ["open operations", $"{journal.Open.Count}"],
            ["stored replies", $"{journal.KeptAnswers}"],
        ]);
        var id = VolumeIds.Shorten(journal.Open.Select(o => o.Volume).Concat(journal.LastAnswers.Select(a => a.Volume)), VolumeIds.AmongSome);
        if (journal.Open.Count > 0)
        {
            Output.WriteTable(
                ["OPERATION", "KIND", "VOLUME", "FROM", "TO", "REQUEST"],
                journal.Open.Select(o => new[] { $"{o.Operation}", o.Kind, id(o.Volume), SizeText.Format(o.FromBytes), SizeText.Format(o.ToBytes), o.Request ?? "" }));
        }
        if (journal.LastAnswers.Count > 0)
        {
            Output.WriteTable(["REQUEST", "KIND", "VOLUME", "OUTCOME"], journal.LastAnswers.Select(a => new[] { a.Request, a.Kind, id(a.Volume), a.Outcome }));
        }
        foreach (var damage in journal.Damage)
        {
            Console.Error.WriteLine($"spm: {damage}");
        }
    }
}
