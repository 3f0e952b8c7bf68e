using System.Text.RegularExpressions;

namespace OvirtSpm.Walk;

/// <summary>The commands come from the reference, which ReferenceTests compares with the program.</summary>
public sealed class CommandCoverageTests
{
    static readonly Dictionary<string, string[]> omitted = new()
    {
        ["changes nothing in a pool"] =
        [
            "doctor", "status", "events", "manual", "domain info", "domain list", "domain check", "domain guard show", "volume list",
            "health",
            "volume info", "volume check", "volume measure", "backup list", "backup verify", "disk list", "template list",
            "image info", "image end", "image check", "image map", "metadata check", "lease show", "lease list", "journal show",
            "task list", "task show", "task wait", "host list", "access list", "guest list", "disk info", "guest info",
        ],
        ["creates a pool of its own"] = ["demo"],
        ["runs when the walk sets up its hosts"] = ["domain create", "node", "gateway"],
        ["changes systemd's and lvm2's settings, which the hosts share"] = ["init", "join", "host setup", "domain attach", "domain detach"],
        ["needs a domain that no node uses before or afterwards"] = ["domain adopt", "domain release", "domain remove"],
        ["needs the OVF stores of an oVirt domain"] = ["ovirt list", "ovirt import"],
        ["needs local storage, which has one host"] = ["template fetch", "template forget"],
        ["is run by libvirt"] = ["libvirt hook"],
        ["is run by systemd"] = ["backup report"],
        ["needs a guest that the walk does not define and start itself"] = ["guest import", "guest detach", "guest migrate-settle"],
        ["needs a damaged or orphaned lease, which the model does not track"] = ["lease repair", "lease release"],
    };

    [Fact]
    public void Each_command_is_in_the_walk_or_omitted_for_a_reason()
    {
        var operations = string.Concat(Directory.GetFiles(Clone.At("tests/Walk/Operations")).Select(File.ReadAllText));
        var reference = string.Concat(CommandPages.All.Select(File.ReadAllText));
        var unused = Regex.Matches(reference, @"\| \*\*`spm((?: [a-z][a-z-]*)+)")
            .Select(row => row.Groups[1].Value.Trim())
            .Select(shown => CommandPages.Spellings.FirstOrDefault(pair => pair.Value == shown).Key ?? shown)
            .Where(command => !operations.Contains($"\"{command} ") && !(command.Contains(' ') && operations.Contains($"\"{command}\"")));

        Assert.Equal(omitted.Values.SelectMany(commands => commands).Order(), unused.Order());
    }
}
